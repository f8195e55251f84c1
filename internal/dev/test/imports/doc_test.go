// Package imports_test enforces rules that the compiler does not check: which package may import which, and which may not name a protocol
// or read a clock or randomness. It has only tests.
package imports_test
