// Package answer holds the forms in which explain, who-can, users and diff answer. The packages below it work the answers out.
package answer

// DecisionSchema names the JSON form of a Decision.
const DecisionSchema = "cotalctl/decision/v1"

// Verdict is the kind of a decision.
type Verdict string

// The verdicts.
const (
	Allow            Verdict = "allow"
	Deny             Verdict = "deny"
	UnreachableReply Verdict = "unreachable reply"
	LoginRefused     Verdict = "login refused"
	NotPermissions   Verdict = "not NATS permissions"
)

// Decision says why a call works or fails, and what to do.
type Decision struct {
	Schema    string   `json:"schema"`
	Op        string   `json:"op"` // "publish", "subscribe", "connect", or a call such as "kv get"
	Subject   string   `json:"subject"`
	Queue     string   `json:"queue"`
	Verdict   Verdict  `json:"decision"`
	Cause     string   `json:"cause"`
	Mend      string   `json:"mend"` // lines that begin with a blank are for pasting, and are never wrapped
	Also      []Other  `json:"also"` // the likeliest first
	Because   []Entry  `json:"because"`
	WouldNeed []Need   `json:"would_need"`
	Partial   []string `json:"partial"` // what could not be read or was not looked at
}

// Other is a further cause of the same symptom.
type Other struct {
	Cause string `json:"cause"`
	Mend  string `json:"mend"`
}

// Entry is a permission of the user that decides a part of the call.
type Entry struct {
	Pattern string   `json:"pattern"`
	List    string   `json:"list"` // "pub.allow", "pub.deny", "sub.allow" or "sub.deny"
	Rows    []string `json:"rows"` // of the contract, where it is known
}

// Need is a grant of the call that the user lacks, or is not known to have.
type Need struct {
	Dir      string `json:"dir"` // "publish" or "subscribe"
	Pattern  string `json:"pattern"`
	Optional bool   `json:"optional"` // the call works without it
}
