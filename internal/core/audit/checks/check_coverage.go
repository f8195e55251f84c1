package checks

// Codes of findings about what the audit of a contract could not account for, and about changes since its base.
const (
	UncompiledRow     = "A110"
	UnownedStore      = "A111"
	UnconfinedProfile = "A112"
	NoCreator         = "A113"
	ChangedGuard      = "A114"
	BreaksBase        = "A115"
	FailedSelfTest    = "A116"
)

const onlyStrict = " It is an error in a strict contract, and a note in any other contract and in an overlay."

// These checks have no function here. The first four run in package invariants, and the others in package guards.
var coverageChecks = []*Check{{
	Code: UncompiledRow, Severity: Error, Title: "a row was never compiled", Cite: page("audit#contracts"), Whole: true,
	Why: "The audit looks for parameters that meet the conditions of each row, for each of its profiles. It found none that give a " +
		"credential, or none without a conditional deny that hides the row. So no check has seen what the row grants." + onlyStrict,
	Fix:    "correct the row's conditions or account, or remove it; cotalctl compile with such parameters says what is wrong",
	Limits: "The search is not complete: for example, it does not meet a condition on a symbol.",
}, {
	Code: UnownedStore, Severity: Error, Title: "nothing says who may use a store", Cite: page("contract-format#owners"), Whole: true,
	Why: "The store declares no owners, and no invariants reserve its subjects and its verbs. So a row may give it to any profile, " +
		"and the audit would pass." + onlyStrict,
	Fix:    "add owners: {write: [PROFILE], read: [PROFILE]} to the store in resources.yaml",
	Limits: "For a store without owners, one invariant of kind verb-holders is enough, whichever verbs it names.",
}, {
	Code: UnconfinedProfile, Severity: Error, Title: "nothing confines a profile", Cite: page("contract-format#owners"), Whole: true,
	Why: "A profile may have its inbox, what it is listed as an owner of, and what a confined invariant that names it allows. This " +
		"permission is none of these, so only the row itself says that it is intended." + onlyStrict,
	Fix:    "list the profile among the owners of the store or family in resources.yaml, or confine it by an invariant",
	Limits: "Owners say who uses a store, not which of its keys. A family or a confined invariant can say that.",
}, {
	Code: NoCreator, Severity: Error, Title: "no profile may create a store or consumer", Cite: page("contract-format#owners"), Whole: true,
	Why: "The profile of the role provision creates the stores, their initial entries and the standing consumers. The profile that a " +
		"lifecycle names creates its durables. Without the permission, provisioning fails on the server." + onlyStrict,
	Fix:    "add a row that lets the profile create it; a row with duty: provision does that for every store with owners",
	Limits: "It compares the names of consumers, not their filters.",
}, {
	Code: ChangedGuard, Severity: Error, Title: "a guard is weaker than in the base, or new", Cite: page("reference/contract-keys#changes-that-need-acceptance"), Whole: true,
	Why: "`audit --base` compares the declarations that limit the rows with those of the base. Otherwise a pull request could remove the " +
		"invariant that would have stopped it. A new store, family or profile has no guard in the base, and so is listed too. So is " +
		"each row that is new or may grant more than before.",
	Fix:    "undo it or, if it is intended, run this command again with --accept REASON",
	Limits: "A change that cannot be ranked, such as an edit of a rule, counts as weaker.",
}, {
	Code: BreaksBase, Severity: Error, Title: "the contract breaks a guard of the base", Cite: page("reference/contract-keys#changes-that-need-acceptance"), Whole: true,
	Why:    "`audit --base` also checks the new rows against the owners, invariants and rules of the base. This shows what a changed guard lets in.",
	Fix:    "undo it or, if it is intended, run this command again with --accept REASON",
	Limits: "An invariant of the base checks only the stores and profiles that it selected there.",
}, {
	Code: FailedSelfTest, Severity: Error, Title: "a fixture or a test of a rule fails", Cite: page("ci#check-a-change-of-a-contract"), Whole: true,
	Why:    "`audit --base` builds the contract's fixtures, compares them with the committed ones, and runs the tests of its rules.",
	Fix:    "correct the contract, the fixture or the test",
	Limits: "Without a directory of fixtures, only their sizes are checked.",
}}
