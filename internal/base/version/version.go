// Package version states the version of cotalctl. It is in the source, so that every way to build the program knows it.
package version

// Number is a semantic version. The tag of its release is "v" and the number.
const Number = "1.1.0"
