package inventory

// ReadFound is [Read] for files that were found rather than named by the user: one in no known format is skipped, and so is a
// configuration that another one includes. It also returns the paths of the files in [Estate.Unread].
func ReadFound(paths ...string) (e *Estate, unread []string) {
	r := newReader(nil)
	for _, path := range paths {
		before := len(r.Unread)
		if r.visit(path, false); len(r.Unread) > before {
			unread = append(unread, path)
		}
	}
	return r.finish(), unread
}
