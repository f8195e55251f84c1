package inventory

func isConfigMap(f *file) bool { return false }

func readConfigMap(r *reader, f *file) error { return errForeign }
