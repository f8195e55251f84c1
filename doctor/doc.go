// Package doctor checks that a live NATS broker is fit for a space. [Gather] asks every server over a system-account connection and
// returns a [Snapshot], [Judge] turns a snapshot into a [Report] offline and reproducibly, and [Report.Write] prints it. A check that lacks
// data is a skip, never a pass. The package reads no contract, and only its active probes change anything at the broker.
//
// Files are named by stage: gather_* asks, snapshot_* holds the answers, check_* holds the checks by ID, judge_* holds what the checks
// share, and report_* prints. Start at checks.go, which lists the checks and says how to add one.
package doctor
