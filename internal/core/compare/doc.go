// Package compare answers one question for diff, the plans, the audit, the doctor and revocations: does B give more than A?
//
// It compares what a server lets a client do, and not how the entries are written. So a deny that overlaps no allow changes nothing, and
// a.> equals a.* with a.*.>. [Subjects] compares permission sets. [Grants] compares what two contracts compile to, and names the rows.
//
// The package is pure: it must not read a file or ask a server.
package compare
