package inbox

import "github.com/cotalctl/cotalctl/broker/aep/danger"

// In these types, a danger.Text and any string marked "agent text" is untrusted. The page shows it in monospace, and never in a heading,
// button, title or notification. Control and bidi characters in such strings are replaced by U+FFFD. Party names come from logins. All
// other strings come from this package.

// Now is one line of the feed.
type Now struct {
	Time     int64    `json:"time"`
	Me       Me       `json:"me"`
	Revision string   `json:"revision"`            // changes with any request or rule that the login sees
	Count    int      `json:"count"`               // all waiting requests; the lists hold the first 200
	Danger   []Row    `json:"dangerous,omitempty"` // each list is sorted by expiry, soonest first
	Single   []Row    `json:"single,omitempty"`
	Alike    []Alike  `json:"alike,omitempty"`
	Rules    int      `json:"rules"`              // number of active rules
	ByRules  int      `json:"by_rules"`           // requests that rules answered in the last hour
	Sessions *Working `json:"sessions,omitempty"` // omitted from a feed line if unchanged
}

// Me describes the login. Its permissions for a request or a session are in their May field.
type Me struct {
	Name      string `json:"name"`
	Party     string `json:"party"`
	Anonymous bool   `json:"anonymous,omitzero"`
	NoEvents  bool   `json:"no_events,omitzero"` // the login may not read any events, as is the case for an emitter
	// Hasty counts the login's latest consecutive approvals, within an hour, that each came less than 2 s after the request or the previous
	// approval.
	Hasty int `json:"hasty,omitzero"`
}

// State says what became of a request.
type State string

// The states of a request. All but Waiting are final.
const (
	Waiting  State = "waiting"
	Approved State = "approved"
	Denied   State = "denied"
	Answered State = "answered" // another option or free text was chosen, or the answer was given at the terminal and is unknown
	Expired  State = "expired"
	Gone     State = "gone" // the agent has ended, or has withdrawn the request
)

// Row is a request in a list.
type Row struct {
	Key       string      `json:"key"`
	State     State       `json:"state"`
	Command   danger.Text `json:"command,omitempty"` // shortened in lists, keeping the dangerous words
	Hidden    bool        `json:"hidden,omitzero"`   // the login may not see the command: there is no Command
	Dangerous bool        `json:"dangerous,omitzero"`
	Asked     int64       `json:"asked"`
	Expires   int64       `json:"expires,omitzero"`
	Session   string      `json:"session"`         // the session's key
	Party     string      `json:"party"`           // the party that owns the session
	Title     string      `json:"title,omitempty"` // agent text: the session's project and title, or else its id
	Host      string      `json:"host,omitempty"`  // agent text
	Outcome   *Outcome    `json:"outcome,omitempty"`
}

// Outcome says who closed a request.
type Outcome struct {
	At     int64  `json:"at"`
	Via    string `json:"via"`              // person, rule, terminal, nobody, or agent (the agent closed the request, and no command shows who answered)
	By     string `json:"by,omitempty"`     // the authenticated party that answered or made the rule
	Option string `json:"option,omitempty"` // agent text: the option's id
	Reason string `json:"reason,omitempty"` // the text that came with the answer
}

// Alike is the list row for a group: requests with the same program, subcommand, party, host and folder.
type Alike struct {
	Key      string `json:"key"`
	Party    string `json:"party"`
	Program  string `json:"program"` // agent text, such as "go test"
	Count    int    `json:"count"`
	Sessions int    `json:"sessions"`
	Cwd      string `json:"cwd,omitempty"`    // agent text
	Host     string `json:"host,omitempty"`   // agent text
	Expires  int64  `json:"expires,omitzero"` // the earliest expiry in the group
}

// Group lists the requests of a group, each with its whole command.
type Group struct {
	Alike
	Members []Request `json:"members,omitempty"`
}

// Request is one request, with its whole command.
type Request struct {
	Row
	Time    int64           `json:"time"`
	Kind    string          `json:"kind"`            // permission, input, auth, review, form, other
	Shell   bool            `json:"shell,omitzero"`  // Command is a shell command, not a tool's input or a question
	Tool    string          `json:"tool,omitempty"`  // agent text
	Else    string          `json:"else,omitempty"`  // the outcome without an answer: deny or ask; empty if unknown
	Seen    string          `json:"seen,omitempty"`  // digest of the command, to be sent back in Answer.Seen
	Agent   string          `json:"agent,omitempty"` // agent text
	Cwd     string          `json:"cwd,omitempty"`   // agent text
	Says    danger.Text     `json:"says,omitempty"`
	Started int64           `json:"started,omitzero"` // the start time of the session
	Warning *danger.Warning `json:"warning,omitempty"`
	Labels  int             `json:"labels,omitzero"` // number of invisible or look-alike spans in Command
	Names   []danger.Name   `json:"names,omitempty"`
	Options []Option        `json:"options,omitempty"` // options other than allow and deny
	May     May             `json:"may"`
	// Files is what a tool writes or edits. Command is then a summary, and both together are what a person approves.
	Files []danger.FileChange `json:"files,omitempty"`
	// Limit is the reason why May is restricted: look (the login is read-only) or terminal (answer at the agent's terminal). Any other value,
	// such as hidden, marks, shortened or redacted, still allows Deny.
	Limit    string   `json:"limit,omitempty"`
	Why      string   `json:"why,omitempty"`      // Limit as a sentence
	Alone    string   `json:"alone,omitempty"`    // why the request cannot be approved with its group, such as "Runs another program"
	Mine     *Tap     `json:"mine,omitempty"`     // this login's last stored answer to the request
	Timeline []Moment `json:"timeline,omitempty"` // oldest first
	Before   []Step   `json:"before,omitempty"`   // oldest first; omitted in a Group
}

// Option is an answer that the agent offers. Both fields are agent text.
type Option struct {
	ID    string `json:"id"`
	Label string `json:"label"`
}

// May lists the buttons that the page shows to the login. The server checks each action again.
type May struct {
	Allow  bool `json:"allow,omitzero"`
	Deny   bool `json:"deny,omitzero"`
	Choose bool `json:"choose,omitzero"` // pick one of Request.Options
	Write  bool `json:"write,omitzero"`  // answer with free text, because the request has no options
	Rule   bool `json:"rule,omitzero"`
	Stop   bool `json:"stop,omitzero"`
	Pause  bool `json:"pause,omitzero"`
	Resume bool `json:"resume,omitzero"`
}

// Tap is a person's answer, as stored in the log.
type Tap struct {
	At     int64  `json:"at"`
	Option string `json:"option,omitempty"` // agent text, unless it is allow or deny
	State  string `json:"state"`            // sent (the agent has not confirmed), accepted, rejected
	Used   bool   `json:"used,omitzero"`    // this answer was the one used
}

// Moment is a line of a request's timeline.
type Moment struct {
	At int64 `json:"at"`
	// What is one of: asked, called (By was notified), answer (By sent Option), accepted or rejected (the agent's reply to By's answer), or
	// the final State.
	What   string `json:"what"`
	By     string `json:"by,omitempty"`
	Option string `json:"option,omitempty"`
	Why    string `json:"why,omitempty"` // reason for a rejection: already answered, unsupported, unauthorized, busy, refused or invalid
	Mine   bool   `json:"mine,omitzero"`
	Used   bool   `json:"used,omitzero"` // this answer was the one used
}

// Step is a tool call that preceded a request.
type Step struct {
	At    int64       `json:"at"`
	Verb  string      `json:"verb"`           // Read, Wrote, Ran, Used
	Text  danger.Text `json:"text,omitempty"` // the file or command, else the tool's name
	By    string      `json:"by,omitempty"`   // who approved the step
	File  string      `json:"file,omitempty"` // the step's key, if the login can see what was written
	Named bool        `json:"named,omitzero"` // the step wrote a file that the request mentions
}

// File is what a step wrote, as the log has it.
type File struct {
	Path string      `json:"path"` // agent text
	Text danger.Text `json:"text,omitempty"`
}

// Working lists the sessions active in the last 30 minutes. Waiting sessions come first, longest wait first.
type Working struct {
	Count int       `json:"count"` // all sessions; List holds the first 100
	List  []Session `json:"list,omitempty"`
}

// Session is a row of Working.
type Session struct {
	Key     string `json:"key"`
	Party   string `json:"party"`
	Title   string `json:"title,omitempty"` // agent text
	Agent   string `json:"agent,omitempty"` // agent text
	Host    string `json:"host,omitempty"`  // agent text
	State   string `json:"state"`           // waits, working, silent (no event for 5 minutes in a run), idle (between runs), paused, ended
	Since   int64  `json:"since"`           // time of the oldest waiting request, or else of the last event
	Request string `json:"request,omitempty"`
	Bars    []int  `json:"bars"` // tool calls per minute for 30 minutes, oldest first; -1 while waiting for a person
	May     May    `json:"may"`
}

// History is one page of closed requests, newest first.
type History struct {
	Time    int64  `json:"time"`
	Rows    []Row  `json:"rows,omitempty"`
	Next    string `json:"next,omitempty"`
	Matched int    `json:"matched"`
	// The remaining fields cover all requests between since and until, ignoring the other filters.
	Total    int      `json:"total"`
	Rules    int      `json:"rules"`
	People   int      `json:"people"`
	Nobody   int      `json:"nobody"`
	Hasty    int      `json:"hasty"`              // approved by a person in under 2 s
	Sessions []Option `json:"sessions,omitempty"` // choices for the session filter: key and title
	Parties  []string `json:"parties,omitempty"`  // values for the filter "by": the parties that answered
	Owners   []string `json:"owners,omitempty"`   // values for the filter "party": the parties that asked
}

// Rules lists the active rules, newest first.
type Rules struct {
	Time    int64  `json:"time"`
	List    []Rule `json:"list,omitempty"`
	ByRules int    `json:"by_rules"` // requests that rules answered in the last hour
}

// Rule is a row of Rules.
type Rule struct {
	Key     string `json:"key"`
	Command string `json:"command,omitempty"` // agent text; empty if the login may not see it
	More    bool   `json:"more,omitzero"`     // further arguments may follow Command
	Also    string `json:"also,omitempty"`    // with More, what else the rule approves
	Scope   string `json:"scope"`             // session, folder, party
	Party   string `json:"party"`
	Title   string `json:"title,omitempty"` // agent text; set for the scope session
	Cwd     string `json:"cwd,omitempty"`   // agent text; set if the rule covers one folder
	Host    string `json:"host,omitempty"`  // agent text
	By      string `json:"by"`
	Ends    int64  `json:"ends"`
	Used    int    `json:"used"`
	Remove  bool   `json:"remove,omitzero"` // the login may remove the rule
	Idle    bool   `json:"idle,omitzero"`   // the rule approves nothing, because its command or folder is redacted and has no digest
}

// Offer lists the rules that can be made from a request.
type Offer struct {
	Time    int64    `json:"time"`
	Note    string   `json:"note,omitempty"` // a caution, such as "Tests run code that the agent may have written itself."
	Total   int      `json:"total"`          // the party's requests in the last 24 hours
	Choices []Choice `json:"choices"`        // narrowest first
}

// Choice is one command with one scope. Party, title, folder and host are those of the request.
type Choice struct {
	Command string `json:"command"` // agent text
	More    bool   `json:"more,omitzero"`
	Also    string `json:"also,omitempty"` // with More, what else the rule approves
	Scope   string `json:"scope"`
	Would   int    `json:"would"` // how many of Offer.Total the rule would have answered
}

// Answer answers one request.
type Answer struct {
	ID     string `json:"id"` // chosen by the page for each tap, 8 to 64 of A-Z a-z 0-9 _ -; "Send again" uses the same
	Option string `json:"option,omitempty"`
	Text   string `json:"text,omitempty"`  // the reason, or the answer; at most 2,000 bytes
	Seen   string `json:"seen,omitempty"`  // copy of Request.Seen; optional for a denial
	Ticked bool   `json:"ticked,omitzero"` // the user ticked the Warning's checkbox
}

// GroupAnswer answers up to 200 requests at once. A separate answer is stored for each.
type GroupAnswer struct {
	ID      string `json:"id"`
	Option  string `json:"option"` // allow or deny
	Members []Seen `json:"members"`
}

// Seen identifies a request, with the digest of the command that the page showed.
type Seen struct {
	Key  string `json:"key"`
	Seen string `json:"seen"`
}

// GroupSent is the result of a GroupAnswer.
type GroupSent struct {
	Sent    int                `json:"sent"`
	Refused map[string]Problem `json:"refused,omitempty"` // keyed by the request's key
}

// NewRule is a request to create a rule from one of an Offer's Choices.
type NewRule struct {
	ID      string `json:"id"`
	Seen    string `json:"seen"`
	More    bool   `json:"more,omitzero"`
	Scope   string `json:"scope"`
	Seconds int64  `json:"seconds"` // at most 604,800. A rule for a session also ends with the session
}

// Order is a request to stop, pause or resume the run of a session.
type Order struct {
	ID string `json:"id"`
}

// Ack is the agent's response to an Order.
type Ack struct {
	State  string `json:"state"`            // accepted, rejected, sent (the login saw no answer of the agent in 10 s)
	Why    string `json:"why,omitempty"`    // reason for a rejection: unsupported, unauthorized, busy, refused or invalid
	Detail string `json:"detail,omitempty"` // agent text
}

// Sent confirms that a command was stored. Read the request again to see whether the agent accepted it.
type Sent struct {
	Time int64  `json:"time"`
	Rule string `json:"rule,omitempty"` // the key of a new rule
}

// Problem is the body of every failure.
type Problem struct {
	// Code depends on the HTTP status. 400: invalid. 401: unauthorized. 403: forbidden, a Request.Limit, tick, alone or no-rule. 404: unknown.
	// 409: closed (read the request again to see who answered first), changed (Seen does not match the command), no-route (the agent is gone),
	// unsupported, ambiguous. 429: busy. 503: unavailable.
	Code   string `json:"error"`
	Detail string `json:"detail"` // human-readable message
}
