package inbox

import "github.com/cotalctl/cotalctl/broker/aep/danger"

// In these types a danger.Text, and a string marked "agent's", is text of an agent: the page sets it in mono type and never in a heading,
// button, title or notification. Such a string has U+FFFD in the place of control and direction marks.
// Parties come from logins. All other strings are the page's own words.

// Now is one line of the feed.
type Now struct {
	Time     int64    `json:"time"`
	Me       Me       `json:"me"`
	Revision string   `json:"revision"`            // changes with any request or rule that the login sees
	Count    int      `json:"count"`               // of all that wait; the lists hold the first 200
	Danger   []Row    `json:"dangerous,omitempty"` // each list has the least time left first
	Single   []Row    `json:"single,omitempty"`
	Alike    []Alike  `json:"alike,omitempty"`
	Rules    int      `json:"rules"`              // in force
	ByRules  int      `json:"by_rules"`           // requests that rules answered in the last hour
	Sessions *Working `json:"sessions,omitempty"` // left out of a line of the feed if the last ones still hold
}

// Me is the login. What it may do with one request or session stands there.
type Me struct {
	Name      string `json:"name"`
	Party     string `json:"party"`
	Anonymous bool   `json:"anonymous,omitzero"`
	NoEvents  bool   `json:"no_events,omitzero"` // it may see none, as an emitter's login
	// Hasty counts the login's last approvals in a row, within an hour, that each came under 2 s after the request or the approval before.
	Hasty int `json:"hasty,omitzero"`
}

// State says what became of a request.
type State string

// The states of a request. All but Waiting are final.
const (
	Waiting  State = "waiting"
	Approved State = "approved"
	Denied   State = "denied"
	Answered State = "answered" // with another option or with text, or at the terminal with an answer that is not known
	Expired  State = "expired"
	Gone     State = "gone" // the agent ended or withdrew the request
)

// Row is a request in a list.
type Row struct {
	Key       string      `json:"key"`
	State     State       `json:"state"`
	Command   danger.Text `json:"command,omitempty"` // in a list it is cut, and keeps the dangerous words
	Hidden    bool        `json:"hidden,omitzero"`   // the login may not see the command: there is no Command
	Dangerous bool        `json:"dangerous,omitzero"`
	Asked     int64       `json:"asked"`
	Expires   int64       `json:"expires,omitzero"`
	Session   string      `json:"session"`         // a key
	Party     string      `json:"party"`           // owns the session
	Title     string      `json:"title,omitempty"` // agent's: what the session is for, else its id
	Host      string      `json:"host,omitempty"`  // agent's
	Outcome   *Outcome    `json:"outcome,omitempty"`
}

// Outcome says who closed a request.
type Outcome struct {
	At     int64  `json:"at"`
	Via    string `json:"via"`              // person, rule, terminal, agent (it closed the request, and no command proves who answered), nobody
	By     string `json:"by,omitempty"`     // the party that answered or made the rule, as the broker proved it
	Option string `json:"option,omitempty"` // agent's: the option's id
	Reason string `json:"reason,omitempty"` // what By wrote
}

// Alike is the row of a group: the same program and subcommand, party, host and folder.
type Alike struct {
	Key      string `json:"key"`
	Party    string `json:"party"`
	Program  string `json:"program"` // agent's: "go test"
	Count    int    `json:"count"`
	Sessions int    `json:"sessions"`
	Cwd      string `json:"cwd,omitempty"`    // agent's
	Host     string `json:"host,omitempty"`   // agent's
	Expires  int64  `json:"expires,omitzero"` // the earliest
}

// Group has the members of a group, each with its whole command.
type Group struct {
	Alike
	Members []Request `json:"members,omitempty"`
}

// Request is one request, with its whole command.
type Request struct {
	Row
	Time    int64           `json:"time"`
	Kind    string          `json:"kind"`            // permission, input, auth, review, form, other
	Shell   bool            `json:"shell,omitzero"`  // Command is a shell's; else it is a tool's input or a question
	Tool    string          `json:"tool,omitempty"`  // agent's
	Else    string          `json:"else,omitempty"`  // what follows silence: deny, ask; empty if not known
	Seen    string          `json:"seen,omitempty"`  // the digest of the command, for the answer
	Agent   string          `json:"agent,omitempty"` // agent's
	Cwd     string          `json:"cwd,omitempty"`   // agent's
	Says    danger.Text     `json:"says,omitempty"`
	Started int64           `json:"started,omitzero"` // the session
	Warning *danger.Warning `json:"warning,omitempty"`
	Labels  int             `json:"labels,omitzero"` // places in Command that hide something or pretend
	Names   []danger.Name   `json:"names,omitempty"`
	Options []Option        `json:"options,omitempty"` // those beside allow and deny
	May     May             `json:"may"`
	// Limit says why May is less than all: look (the login may only look), terminal (answer at the agent's terminal),
	// hidden (the login may not see the command), marks (hidden text), shortened (the command is not whole). The last three leave Deny.
	Limit    string   `json:"limit,omitempty"`
	Alone    string   `json:"alone,omitempty"`    // in a group: why the group cannot approve it, as "Runs another program"
	Mine     *Tap     `json:"mine,omitempty"`     // the login's last answer in the log
	Timeline []Moment `json:"timeline,omitempty"` // oldest first
	Before   []Step   `json:"before,omitempty"`   // oldest first; not in a group
}

// Option is an answer that the agent offers. Both members are the agent's.
type Option struct {
	ID    string `json:"id"`
	Label string `json:"label"`
}

// May says which buttons the login gets. The server checks each again.
type May struct {
	Allow  bool `json:"allow,omitzero"`
	Deny   bool `json:"deny,omitzero"`
	Choose bool `json:"choose,omitzero"` // one of Options
	Write  bool `json:"write,omitzero"`  // text alone: the request has no options
	Rule   bool `json:"rule,omitzero"`
	Stop   bool `json:"stop,omitzero"`
	Pause  bool `json:"pause,omitzero"`
	Resume bool `json:"resume,omitzero"`
}

// Tap is an answer that is in the log.
type Tap struct {
	At     int64  `json:"at"`
	Option string `json:"option,omitempty"` // agent's, unless it is allow or deny
	State  string `json:"state"`            // sent (the agent has not confirmed), accepted, rejected
	Used   bool   `json:"used,omitzero"`    // it is the answer that counts
}

// Moment is a line of a request's timeline.
type Moment struct {
	At int64 `json:"at"`
	// What is asked, called (By is who was called), answer (By sent Option), accepted, rejected (the agent, to By's answer),
	// or the final State.
	What   string `json:"what"`
	By     string `json:"by,omitempty"`
	Option string `json:"option,omitempty"`
	Why    string `json:"why,omitempty"` // of rejected: already answered, or unsupported, unauthorized, busy, refused, invalid
	Mine   bool   `json:"mine,omitzero"`
	Used   bool   `json:"used,omitzero"` // the answer that counts
}

// Step is what the session did before a request.
type Step struct {
	At    int64       `json:"at"`
	Verb  string      `json:"verb"`           // Read, Wrote, Ran, Used
	Text  danger.Text `json:"text,omitempty"` // the file or command, else the tool's name
	By    string      `json:"by,omitempty"`   // who approved it
	File  string      `json:"file,omitempty"` // the step's key, if the login can see what was written
	Named bool        `json:"named,omitzero"` // it wrote a file that the request names
}

// File is what a step wrote, as the log has it.
type File struct {
	Path string      `json:"path"` // agent's
	Text danger.Text `json:"text,omitempty"`
}

// Working lists the sessions of the last 30 minutes: those that wait first, longest first.
type Working struct {
	Count int       `json:"count"` // the list holds the first 100
	List  []Session `json:"list,omitempty"`
}

// Session is a row of Working.
type Session struct {
	Key     string `json:"key"`
	Party   string `json:"party"`
	Title   string `json:"title,omitempty"` // agent's
	Agent   string `json:"agent,omitempty"` // agent's
	Host    string `json:"host,omitempty"`  // agent's
	State   string `json:"state"`           // waits, working, silent (no event for 5 minutes in a run), idle (between runs), paused, ended
	Since   int64  `json:"since"`           // of waits: the oldest request; else the last event
	Request string `json:"request,omitempty"`
	Bars    []int  `json:"bars"` // 30 minutes, oldest first: tool calls, or -1 where it waited for a person
	May     May    `json:"may"`
}

// History is one page of closed requests, newest first.
type History struct {
	Time    int64  `json:"time"`
	Rows    []Row  `json:"rows,omitempty"`
	Next    string `json:"next,omitempty"`
	Matched int    `json:"matched"`
	// The rest counts all requests between since and until, whatever the other filters say.
	Total    int      `json:"total"`
	Rules    int      `json:"rules"`
	People   int      `json:"people"`
	Nobody   int      `json:"nobody"`
	Hasty    int      `json:"hasty"`              // approved by a person in under 2 s
	Sessions []Option `json:"sessions,omitempty"` // for the filter: key and title
	Parties  []string `json:"parties,omitempty"`  // for the filter: who answered
	Owners   []string `json:"owners,omitempty"`   // for the filter: the parties that asked
}

// Rules lists the rules in force, newest first.
type Rules struct {
	Time    int64  `json:"time"`
	List    []Rule `json:"list,omitempty"`
	ByRules int    `json:"by_rules"` // requests that rules answered in the last hour
}

// Rule is a row of Rules.
type Rule struct {
	Key     string `json:"key"`
	Command string `json:"command,omitempty"` // agent's; empty if the login may not see it
	More    bool   `json:"more,omitzero"`     // any plain words may follow
	Scope   string `json:"scope"`             // session, folder, party
	Party   string `json:"party"`
	Title   string `json:"title,omitempty"` // agent's: of the scope session
	Cwd     string `json:"cwd,omitempty"`   // agent's: of the scope folder
	Host    string `json:"host,omitempty"`  // agent's
	By      string `json:"by"`
	Ends    int64  `json:"ends"`
	Used    int    `json:"used"`
	Remove  bool   `json:"remove,omitzero"` // the login may take it back
}

// Offer has the rules that a request allows.
type Offer struct {
	Time    int64    `json:"time"`
	Note    string   `json:"note,omitempty"` // as "Tests run code that the agent may have written itself."
	Total   int      `json:"total"`          // the party's requests in the last 24 hours
	Choices []Choice `json:"choices"`        // the narrower scope first; in each, More first
}

// Choice is one command with one scope. Party, title, folder and host are those of the request.
type Choice struct {
	Command string `json:"command"` // agent's
	More    bool   `json:"more,omitzero"`
	Scope   string `json:"scope"`
	Would   int    `json:"would"` // how many of Offer.Total it would have answered
}

// Answer answers one request.
type Answer struct {
	ID     string `json:"id"` // chosen by the page for each tap, 8 to 64 of A-Z a-z 0-9 _ -; "Send again" uses the same
	Option string `json:"option,omitempty"`
	Text   string `json:"text,omitempty"`  // the reason, or the answer; at most 2,000 bytes
	Seen   string `json:"seen,omitempty"`  // Request.Seen; a denial needs none
	Ticked bool   `json:"ticked,omitzero"` // the sentence of the Warning
}

// GroupAnswer gives each of up to 200 requests its own answer.
type GroupAnswer struct {
	ID      string `json:"id"`
	Option  string `json:"option"` // allow or deny
	Members []Seen `json:"members"`
}

// Seen names a request, and the command that was shown.
type Seen struct {
	Key  string `json:"key"`
	Seen string `json:"seen"`
}

// GroupSent says what became of a GroupAnswer.
type GroupSent struct {
	Sent    int                `json:"sent"`
	Refused map[string]Problem `json:"refused,omitempty"` // by key
}

// NewRule makes one of the Choices of an Offer.
type NewRule struct {
	ID      string `json:"id"`
	Seen    string `json:"seen"`
	More    bool   `json:"more,omitzero"`
	Scope   string `json:"scope"`
	Seconds int64  `json:"seconds"` // at most 604,800. A rule for a session also ends with the session
}

// Order stops the run of a session, pauses it or resumes it.
type Order struct {
	ID string `json:"id"`
}

// Ack says what became of an Order that is in the log.
type Ack struct {
	State  string `json:"state"`            // accepted, rejected, sent (the login saw no answer of the agent in 10 s)
	Why    string `json:"why,omitempty"`    // of rejected: unsupported, unauthorized, busy, refused, invalid
	Detail string `json:"detail,omitempty"` // agent's
}

// Sent says that a command is in the log. Whether the agent took it shows in the request.
type Sent struct {
	Time int64  `json:"time"`
	Rule string `json:"rule,omitempty"` // the key of a new rule
}

// Problem is the body of every failure.
type Problem struct {
	// Code is, with 400: invalid. 401: unauthorized. 403: forbidden, or a Request.Limit, or tick, alone, no-rule. 404: unknown.
	// 409: closed (read the request again for who was faster), changed (Seen is of another text), no-route (the agent is gone),
	// unsupported, ambiguous. 429: busy. 503: unavailable.
	Code   string `json:"error"`
	Detail string `json:"detail"` // a sentence for people
}
