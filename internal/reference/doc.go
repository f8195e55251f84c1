// Package reference writes the reference pages of a contract in Markdown: the ownership matrix, the invariants, the profiles that can be the
// scope of a signing key, and what holders can have the server place. Everything on a page comes from the contract, so that the same
// contract gives the same bytes everywhere and CI can compare a committed page with what its contract gives.
//
// It decides nothing: the compiler says who reaches what, and the audit says what violates an invariant. It writes no file.
//
// Each page has a file: matrix, invariants, scoped, deputies. The matrix page is the longest, and its sections have files of their own.
package reference
