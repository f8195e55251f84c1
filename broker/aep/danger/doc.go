// Package danger reads what an agent asks to run, and warns. It never says that a command is safe: a script or a test can do anything.
// It is pure: it runs nothing and looks at no file. Its tables are model-labelled.
package danger
