package checks

// Codes of findings about waivers and baselines.
const (
	ExpiredWaiver = "A080"
	IdleWaiver    = "A081"
	StaleBaseline = "A082"
	LongWaiver    = "A083"
)

var citeWaivers = page("contract-format#waivers")

// These checks have no function here: they judge a finished report, in waivers.go and baseline.go of package audit.
var waiverChecks = []*Check{{
	Code: ExpiredWaiver, Severity: Error, Title: "a waiver has expired", Cite: citeWaivers,
	Fix: "fix what it waived and remove it, or decide again and give it a new date",
}, {
	Code: IdleWaiver, Severity: Warning, Title: "a waiver matches no finding", Cite: citeWaivers,
	Fix: "remove it, or correct its code",
}, {
	Code: StaleBaseline, Severity: Note, Title: "an entry of the baseline matches no finding", Cite: page("ci#baseline"),
	Fix: "write the baseline anew, so that the finding cannot come back unseen",
}, {
	Code: LongWaiver, Severity: Warning, Title: "a waiver reaches more than a year ahead", Cite: citeWaivers,
	Fix: "date it within a year; a risk that is accepted for ever belongs in a residual of the contract",
}}
