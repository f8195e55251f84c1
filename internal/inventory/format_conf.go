package inventory

// confState keeps the configurations until the last file is read: one that another includes is not listed alone.
type confState struct{}

func isConf(f *file) bool { return false }

func readConf(r *reader, f *file) error { return errForeign }

// finishConfs adds to r.Servers, r.Accounts, r.Users (Origin, Label, Account, May, Types, Login, Places), r.Files and r.Documents.
// Preloaded accounts go through r.addJWT, operators through decodeJWT and r.knowOperator. link sets the flags of Powers afterwards.
func finishConfs(r *reader) { _ = r.confs }
