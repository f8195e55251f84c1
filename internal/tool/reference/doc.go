// Package reference generates a contract's reference pages in Markdown: matrix.go, invariants.go, scoped.go and deputies.go write one page
// each. The same contract always gives the same bytes, so CI can compare the committed pages. The facts come from the compiler and the
// audit. The package writes no file.
package reference
