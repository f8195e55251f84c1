package checks

// Codes of findings about waivers and baselines.
const (
	ExpiredWaiver = "A080"
	IdleWaiver    = "A081"
	StaleBaseline = "A082"
	LongWaiver    = "A083"
)

var citeWaivers = page("contract-format#waivers")

// These checks have no function here. They run on a finished report, in audit/waivers.go and audit/baseline.go.
var waiverChecks = []*Check{{
	Code: ExpiredWaiver, Severity: Error, Title: "a waiver has expired", Cite: citeWaivers,
	Why: "A waiver is valid through its last day, in UTC. After that its findings count again, and this error is reported even if they " +
		"are only warnings. An audit of credentials reports an expired waiver only if it would have covered one of their findings.",
	Fix:    "fix what it waived and remove it, or decide again and give it a new date",
	Limits: "A clock that is behind keeps a waiver valid. If a library caller passes no clock, no waiver applies and none expires.",
}, {
	Code: IdleWaiver, Severity: Warning, Title: "a waiver matches no finding", Cite: citeWaivers,
	Why: "An unused waiver would hide the next finding with its code before it is reviewed. Either the finding was fixed, or the " +
		"waiver's code is wrong or cannot be waived.",
	Fix: "remove it, or correct its code",
	Limits: "Only the audit of the contract itself reports this. It skips waivers of checks that need files, and of rows and invariants in " +
		"another topology.",
}, {
	Code: StaleBaseline, Severity: Note, Title: "an entry of the baseline matches no finding", Cite: page("ci#fail-only-on-new-findings"),
	Why:    "The finding was fixed, occurs less often, or its file is gone. While the baseline lists it, it can come back without failing the audit.",
	Fix:    "write the baseline again, so that the finding cannot come back unseen",
	Limits: "Files that were not audited are ignored. Files outside the baseline's directory are known by name only, so equal names share entries.",
}, {
	Code: LongWaiver, Severity: Warning, Title: "a waiver expires in more than a year", Cite: citeWaivers,
	Why: "A waiver only silences CI for a while. A lasting risk belongs in a residual, which tells operators who can do what, and what " +
		"limits the damage.",
	Fix:    "date it within a year; a risk that is accepted for ever belongs in a residual of the contract",
	Limits: "A waiver that is renewed every year is never reported.",
}}
