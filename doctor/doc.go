// Package doctor checks that live NATS servers are fit for a contract. [Gather] asks every server over a system-account connection and
// returns a [Snapshot], [Judge] turns a snapshot into a [Report] offline and reproducibly, and [Report.Write] prints it. A check that lacks
// data is a skip, never a pass. Only the active probes change anything at the broker.
//
// Any user of the system account will do; a space directory has one in creds/doctor.creds.
// Judge checks only what its arguments ask for: take the [Floors] from [FloorsOf]. To also compare the servers with a space's accounts,
// streams and credentials, as cotalctl doctor does, use [github.com/cotalctl/cotalctl/spaces.Dir.Doctor].
//
// Files are named by stage: gather_* asks, snapshot_* holds the answers, check_* holds the checks by ID, judge_* holds what the checks
// share, and report_* prints. Start at checks.go, which lists the checks and says how to add one.
package doctor
