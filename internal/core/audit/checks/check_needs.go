package checks

// Codes of findings about what a contract must grant at least.
const (
	LostGrant     = "A117"
	UnservedOwner = "A118"
	NotWithdrawn  = "A119"
	EarlierCopy   = "A120"
)

// These checks have no function here. They run in package audit, after all topologies.
var needsChecks = []*Check{{
	Code: LostGrant, Severity: Error, Title: "a required grant is gone", Cite: page("contract-copy#what-a-copy-must-grant"),
	Whole: true, Shown: true,
	Why: "A copy of a built-in contract no longer grants what the specification or one of cotalctl's own processes requires. In a copy " +
		"of an earlier release it is a note, unless `--base` shows that the change under review has lost the grant.",
	Fix:    "restore the grant, or withdraw it by the line that the finding prints",
	Limits: "It compares sample users. If the copy refuses their parameters, it compares the text of the rows.",
}, {
	Code: UnservedOwner, Severity: Error, Title: "no row serves an owner", Cite: page("contract-format#owners"), Whole: true,
	Why: "A profile is listed as an owner, but may do nothing of what it is listed for. Its row may have been lost. It is an error in a " +
		"strict contract and in a copy of a built-in one. It is a note in a copy of an earlier release, and in any other contract.",
	Fix:    "add the row, or take the profile from that list in resources.yaml",
	Limits: "For a key that stands for several actions, such as `read`, one of them is enough.",
}, {
	Code: NotWithdrawn, Severity: Error, Title: "a withdrawn grant is still given", Cite: page("contract-copy#withdraw-a-grant"),
	Whole: true, Shown: true,
	Why: "A line with `withdrawn` takes nothing away by itself. The row is still there, a merge has brought it back, or another row grants the same.",
	Fix: "take the grant from the profile, or remove the row's id from the line",
	Limits: "It knows only the rows of the built-in contract. One that has lost a part of its grants counts as withdrawn. An unknown " +
		"profile is a note.",
}, {
	Code: EarlierCopy, Severity: Note, Title: "the built-in contract has changed since it was copied", Cite: page("contract-copy#follow-a-release"),
	Whole: true, Shown: true,
	Why:    "A copy does not follow the releases of cotalctl by itself, so it lacks their new guards and profiles.",
	Fix:    "merge the new version: cotalctl explain contract-copy#follow-a-release",
	Limits: "A copy from before 1.1.0 does not state its origin. The contract and the release are then a guess, and 0.4 stands for earlier releases too.",
}}
