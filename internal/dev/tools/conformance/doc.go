// Package conformance tracks which normative sentences of a specification are answered, by what, and which are open. It reads the data in
// conformance (load.go), checks it against a lock so that no sentence vanishes and no open count grows (lock.go), and renders the page
// (render.go). A sentence is identified by section, ordinal and digest; its text is never stored.
package conformance

//go:generate go run ./gen -root ../../../..
