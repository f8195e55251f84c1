// Package provision compares what a contract declares with what a broker has, shows the difference as a plan, and applies it with
// credentials compiled from the contract's own rows. It decides which drift is repaired and which is refused. Steps are ordered so that a
// killed run can simply be repeated.
//
// Start at Session.Plan in space.go; lifecycle.go plans for one holder. The account_*.go files push and read account JWTs.
package provision
