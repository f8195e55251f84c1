package doctor

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"
)

// SnapshotSchema names the JSON form of a [Snapshot].
const SnapshotSchema = "cotalctl/snapshot/v1"

// Snapshot is the raw result of [Gather], and the input of [Judge]. It contains no JWT and no seed.
type Snapshot struct {
	Schema      string          `json:"schema"`      // SnapshotSchema
	Taken       time.Time       `json:"taken"`       // local time of the first request
	Connected   Server          `json:"connected"`   // the connected server, from its INFO
	Interrupted string          `json:"interrupted"` // why the gathering ended early, or ""
	User        Round[User]     `json:"user"`
	Varz        Round[Varz]     `json:"varz"`
	Routez      Round[Routez]   `json:"routez"`
	Gatewayz    Round[Gatewayz] `json:"gatewayz"`
	Leafz       Round[Leafz]    `json:"leafz"`
	Identities  []Identity      `json:"identities"`       // sorted by server id and address; empty without Options.Identify
	Named       []Identity      `json:"named,omitempty"`  // the servers at the connection's addresses, if it was given several
	Proof       *Proof          `json:"proof"`            // nil without active probes
	Accounts    []AccountView   `json:"accounts"`         // in the order of Options.Accounts
	Health      *Health         `json:"health,omitempty"` // nil without Options.Health
	Spared      []string        `json:"spared,omitempty"` // servers that were not asked for an answer that might have cut their leaf node connection

	Presented []Expiry `json:"presented,omitempty"` // of the client certificate that the doctor has, and its chain
}

// Write writes the snapshot as indented JSON; the same snapshot gives the same bytes.
func (s *Snapshot) Write(w io.Writer) error {
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	if err := enc.Encode(s); err != nil {
		return fmt.Errorf("write snapshot: %w", err)
	}
	return nil
}

// ReadSnapshot reads what [Snapshot.Write] wrote. It rejects other schemas, unknown fields, and answers that do not have exactly one kind
// of content.
func ReadSnapshot(r io.Reader) (*Snapshot, error) {
	dec := json.NewDecoder(r)
	dec.DisallowUnknownFields()
	dec.UseNumber() // keep large numbers in stream settings exact
	var s Snapshot
	if err := dec.Decode(&s); err != nil {
		return nil, fmt.Errorf("read snapshot: %w", err)
	}
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return nil, errors.New("read snapshot: more data follows the JSON value")
	}
	if s.Schema != SnapshotSchema {
		return nil, fmt.Errorf("the schema of a snapshot must be %q, not %q", SnapshotSchema, s.Schema)
	}
	for _, r := range s.rounds() {
		if err := r.check(); err != nil {
			return nil, fmt.Errorf("snapshot: %w", err)
		}
	}
	if s.Taken.IsZero() { // the expiry checks need the time
		return nil, errors.New("snapshot: the field taken is missing; it must say when the snapshot was taken")
	}
	return &s, nil
}

// rounds returns the requests that go to every server, in the order in which they are sent.
func (s *Snapshot) rounds() []round {
	out := []round{&s.Varz, &s.Routez, &s.Gatewayz, &s.Leafz, &s.User}
	for i := range s.Accounts {
		out = append(out, s.Accounts[i].rounds()...)
	}
	if s.Health != nil {
		out = append(out, s.Health.rounds()...)
	}
	return out
}

// SubjectUserInfo asks the connected server about the connection's user.
const SubjectUserInfo = "$SYS.REQ.USER.INFO"

// User is a broker's view of the doctor's credential.
type User struct {
	Account string `json:"account"` // public key
}

func (u *User) decode(_ Server, data []byte) string {
	var d User
	if err := json.Unmarshal(data, &d); err != nil || d.Account == "" {
		return "USER.INFO data names no account"
	}
	*u = d
	return ""
}
