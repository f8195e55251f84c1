// Package describe puts a contract's declarations into words: a profile's parameters and their types (params.go), and what a row acts on
// (target.go, long_form.go). The reference pages and the command's listings share these words.
package describe
