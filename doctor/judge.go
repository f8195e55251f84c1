package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/internal/shape"
)

// Floors are the minimum that every server must offer. A zero field disables its check.
type Floors struct {
	Version     string // lowest version, such as "2.12"
	Hardened    string // a server below this version passes with a hint
	ControlLine int    // bytes: the largest CONNECT line with its margin
	Payload     int    // bytes
	Sync        bool   // every message reaches the disk before it is acknowledged
}

// Expect is what the operator knows about the broker. A zero field disables its checks.
type Expect struct {
	Servers  int            // servers in the connected cluster; if 0, the answers must prove that they are complete
	Clusters map[string]int // the same for each further cluster by name
	Named    []string       // servers whose address the operator stated; a name that does not answer is reported

	Shape        *shape.Space      // declared streams and consumers of the space
	Keys         map[string]string // public keys of these accounts, by the names of the topology
	Scratch      string            // stream for the schedule probe, see [Scratch]
	Proof        bool              // add a note if the single-server proof does not hold
	SingleServer bool              // the single-server proof must hold

	Accounts       []ExpectAccount // expected state of the examined accounts
	SystemProfiles []string        // the contract's profiles in the system account
	Credentials    []Credential    // credential files to check

	Storage       int64           // bytes of disk that the space's streams with max_bytes may reserve on one server
	Memory        int64           // likewise for memory
	AckPending    int             // largest max_ack_pending of a consumer
	Duplicates    time.Duration   // longest duplicate window of a stream
	HAAssets      int             // replicated streams and consumers of the space that may be on one server
	APILevel      int             // JetStream API level that the contract needs
	AuthTimeout   time.Duration   // time that the auth callout may need to answer
	LeafAccounts  map[string]bool // whether an account, by public key, admits leaf nodes; an unlisted account is assumed to
	SystemAccount string          // public key
	Operator      string          // public key of the only operator to trust
	EqualConfig   bool            // every server is meant to have one and the same configuration file

	MQTT         bool     // a contract has a profile for MQTT clients, so servers may listen for them
	MQTTDeclared []string // public keys of the accounts with such a profile, in which the server keeps streams of its own
	LeafDeclared []string // public keys of the accounts with a profile for leaf nodes, or a stream in another domain
}

// judging is the input of every check.
type judging struct {
	snap   *Snapshot
	view   *view
	floors Floors
	expect Expect

	space []*holding // cache for holdings
	open  []string   // streams on which the contract lets clients choose consumer names
}

// check is one entry of the list of checks. judge returns no rows if the check is disabled or does not apply.
type check struct {
	id, title string
	judge     func(j *judging) []Result
}

func checks() []check {
	all := slices.Concat(fanOutChecks(), floorChecks(), settingsChecks(), accountChecks(), streamChecks(), consumerChecks(), proofChecks(),
		credentialChecks(), activeChecks())
	slices.SortFunc(all, func(a, b check) int { return compareText(a.id, b.id) })
	return all
}

// Judge compares a snapshot with the floors and with what is expected. It reads no clock and no network: the same input gives the
// same report.
func Judge(s *Snapshot, f Floors, e Expect) *Report {
	j := &judging{snap: s, view: newView(s), floors: f, expect: e}
	j.view.heed(s.Accounts)
	r := &Report{Schema: ReportSchema, Checks: []Result{}, Servers: []ReportServer{}}
	if !s.Taken.IsZero() {
		r.Taken = s.Taken.Format(time.RFC3339)
	}
	for _, m := range j.view.members {
		server := ReportServer{ID: m.ID, Name: m.Name, Version: m.Version}
		if m.varz != nil { // an error or a malformed answer has no timestamp
			server.Ahead = j.skew(m).off(0, 0)
		}
		r.Servers = append(r.Servers, server)
	}
	why := blind(s, j.view)
	for _, c := range checks() {
		var rows []Result
		if why != "" {
			rows = j.unseen(c, why)
		} else {
			rows = c.judge(j)
		}
		slices.SortStableFunc(rows, func(a, b Result) int { return cmp.Compare(serverOf(a), serverOf(b)) })
		for _, row := range rows {
			row.ID, row.Title = c.id, c.title
			r.Checks = append(r.Checks, row)
		}
	}
	if why == "" {
		r.conclude(j)
	}
	return r
}

func serverOf(r Result) string {
	if r.Server == nil {
		return ""
	}
	return *r.Server
}

// conclude sets Complete and ExpectedServers.
func (r *Report) conclude(j *judging) {
	v := j.view
	r.Complete = true
	for _, c := range r.Checks {
		r.Complete = r.Complete && (c.ID != idFanOut || c.Status == Pass)
	}
	r.ExpectedServers = j.expect.of(v, v.home)
	if c := v.clusters[v.home]; r.ExpectedServers == 0 && r.Complete && c != nil {
		r.ExpectedServers = len(c.members)
	}
}

// of returns the number of servers that the operator stated for a cluster, or 0.
func (e Expect) of(v *view, cluster string) int {
	if n := e.Clusters[cluster]; n > 0 {
		return n
	}
	if cluster == v.home {
		return e.Servers
	}
	return 0
}

// blind returns why the snapshot has no usable answer at all, or "".
func blind(s *Snapshot, v *view) string {
	switch {
	case s.Schema != SnapshotSchema:
		return fmt.Sprintf("snapshot schema %q is not %q", s.Schema, SnapshotSchema)
	case len(v.members) > 0 || len(s.Varz.Answers) > 0:
		return ""
	case s.Varz.Refused != "":
		return s.Varz.Refused
	case s.Interrupted != "":
		return s.Interrupted
	}
	return "no server answered within the timeout"
}

const (
	hintCredential = "use a credential of the system account, with the permissions of the profile doctor"
	hintRefused    = "use a credential of the system account that may publish it; with a contract of your own, add it to the rows of its role doctor " +
		"and run cotalctl rotate system"
)

// unseen returns c's skip row for a snapshot without answers. To learn whether c is enabled, it runs c against one placeholder server.
func (j *judging) unseen(c check, why string) []Result {
	nobody := &view{clusters: map[string]*cluster{}, members: []*member{{err: &APIError{}}}}
	probe := &judging{snap: j.snap, view: nobody, floors: j.floors, expect: j.expect}
	if len(c.judge(probe)) == 0 {
		return nil
	}
	hint := hintCredential
	if why == j.snap.Interrupted {
		hint = "run again; the log of the server may say why it hung up"
	}
	return []Result{{Status: Skip, Got: why, Want: "an answer of every server to " + j.snap.Varz.Subject, Hint: hint}}
}

// look judges one server with a usable VARZ answer. An empty status means that the check does not apply to it.
type look func(m *member) (got string, status Status, hint string)

// perServer returns a check's row for each server. A server with an unusable answer gets a skip.
func (j *judging) perServer(want string, look look) []Result {
	return j.rows(j.view.members, want, look)
}

// perServing is perServer without the leaf servers that serve no account of the space.
func (j *judging) perServing(want string, look look) []Result {
	return j.rows(j.serving(), want, look)
}

func (j *judging) rows(members []*member, want string, look look) []Result {
	var out []Result
	for _, m := range members {
		r := Result{Server: &m.Name, Want: want, Status: Skip}
		if r.Got, r.Hint = m.unreadable(); r.Got == "" {
			r.Got, r.Status, r.Hint = look(m)
		}
		if r.Status != "" {
			out = append(out, r)
		}
	}
	return out
}

// unreadable returns why this server's answers cannot be used, and a hint. why is "" if they can.
func (m *member) unreadable() (why, hint string) {
	switch {
	case m.conflict:
		return "two differing answers", "see " + idFanOut
	case m.stranger:
		return "an answer of a server to which no connection leads", "see " + idFanOut
	case m.malformed != "":
		return "a malformed answer: " + m.malformed, "see " + idFanOut
	case m.err != nil:
		return fmt.Sprintf("error %d: %s", m.err.Code, m.err.Description), "the server answered with an error; its log says why"
	}
	return "", ""
}
