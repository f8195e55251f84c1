package cutover

import (
	"slices"

	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/probe"
)

// Report is the result of a check.
type Report struct {
	Schema        string        `json:"schema"`
	From          string        `json:"from"`
	To            string        `json:"to"`
	Cite          string        `json:"cite"`
	Space         string        `json:"space"`
	Topology      string        `json:"topology"`
	Cut           string        `json:"cut"`     // InPlace, Beside, or "" if nothing old was found
	Assumed       bool          `json:"assumed"` // no directory says which accounts the space has
	Credentials   []*Credential `json:"credentials"`
	Mixed         []string      `json:"mixed_accounts"` // accounts that have both old and new credentials
	Skipped       []string      `json:"skipped"`        // files in no known format
	Live          bool          `json:"live"`
	Operations    int           `json:"operations"`
	Disagreements []string      `json:"disagreements"`
	NotTried      []string      `json:"not_tried"`
}

// Credential is one user and what it reaches in the new space.
type Credential struct {
	File     string     `json:"file"`
	User     string     `json:"user"`
	Account  string     `json:"account"`
	Space    string     `json:"space"` // the space that the credential's permissions name
	Class    string     `json:"class"`
	Of       []string   `json:"of"` // contracts or generations
	Profiles []string   `json:"profiles"`
	Why      string     `json:"why,omitempty"` // why Class is Unknown
	Place    string     `json:"place"`
	Ended    string     `json:"ended,omitempty"` // why the credential can no longer log in
	Advice   string     `json:"advice,omitempty"`
	Errors   []*Overlap `json:"errors"`
	Notes    []*Overlap `json:"notes"`

	user *inventory.User
	ops  []probe.Op // for each target, an allowed operation on it, or else one that the server must refuse
}

// Overlap is a part of the new space that a credential can reach.
type Overlap struct {
	Kind    string `json:"kind"` // plane, store or note
	Name    string `json:"name"`
	How     string `json:"how"` // publish, subscribe or api
	Witness string `json:"witness"`
	Says    string `json:"says,omitempty"`
	Shown   bool   `json:"shown"` // true if a test broker confirmed the access

	op     probe.Op
	store  *deputy.Store   // the stream that delivers the message
	filter subject.Pattern // filter of that stream's consumer
}

func newCredential(u *inventory.User) *Credential {
	c := &Credential{File: u.At.File, User: u.Name, Class: Unknown, Of: []string{}, Profiles: []string{}, Errors: []*Overlap{},
		Notes: []*Overlap{}, user: u}
	if u.JWT != nil {
		c.User, c.Account = u.JWT.Subject, u.AccountKey()
	}
	return c
}

func (c *Credential) mayBeOld() bool { return c.Class == Old || c.Class == Both }

// Failed reports whether a credential is unknown or reaches a plane or store, or a broker disagreed with the prediction.
func (r *Report) Failed() bool {
	bad := func(c *Credential) bool { return c.Class == Unknown || len(c.Errors) > 0 }
	return len(r.Disagreements) > 0 || slices.ContainsFunc(r.Credentials, bad)
}
