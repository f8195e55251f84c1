// Package rego runs users' own audit rules, written in Rego (the language of the Open Policy Agent), on an [audit.Input].
// It loads the rules, provides the subject builtins and the library data.audit.lib, and validates the findings that rules return.
//
// Rules see only the input and their own data: no network, files, clock or randomness. A rule that cannot be read, compiled or run,
// or that returns a malformed finding, is an error with a position. It never counts as a pass.
package rego
