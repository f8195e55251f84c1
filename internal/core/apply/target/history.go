package target

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/matrix"
)

const (
	historyFile   = "consumers.json"
	historySchema = "cotalctl/consumers/v1"
	maxVersions   = 16 // the list grows with runs that reach no server, and while consumers outlive their grants
)

// history is what apply remembers about consumers that may still exist after the policy that allowed them has changed. Usually it is empty.
type history struct {
	Schema   string     `json:"schema"`
	Versions []*version `json:"versions"`           // replaced versions of the policy, the oldest first
	Foreign  []string   `json:"foreign"`            // consumers that the policy declares, but that apply did not make
	Own      []string   `json:"own"`                // the policy's own consumers that violate it, each with its filters
	Left     []instance `json:"left,omitempty"`     // consumers whose line was removed
	Older    []instance `json:"older,omitempty"`    // consumers that were there before their line
	Accounts []string   `json:"accounts,omitempty"` // those with such consumers, or with removed stores
	Away     []*version `json:"away,omitempty"`     // see [Stores.rememberAway]

	applied []byte // the policy as last applied
}

// instance tells a consumer from its namesakes.
type instance struct {
	Account string `json:"account"`
	ID      string `json:"consumer"` // STREAM/NAME
	Created string `json:"created"`
}

// hasLeft reports whether a consumer has outlived its line. In another account the name may be a stranger's, so there the time of its
// creation must show that the policy has only renamed the account.
func (h *history) hasLeft(c instance) bool {
	return slices.ContainsFunc(h.Left, func(left instance) bool {
		return left.ID == c.ID && (left.Account == c.Account || left.Created == c.Created)
	})
}

// version is a replaced version of the policy.
type version struct {
	Text []byte `json:"policy"` // nil stands for the time before the first run
	// Suspects are the consumers that may have been made under a grant of this version that was later removed, each with its
	// filters. It is nil until a run has checked the consumers; until then, every consumer is a suspect.
	Suspects []string `json:"suspects"`
	// Adopted are the profiles that have taken over logins since.
	Adopted []string `json:"adopted,omitempty"`

	// Until is when a run began to replace it.
	Until time.Time `json:"until,omitzero"`
	// Account is one that the policy has left since. Its consumers from that time are suspects too.
	Account string `json:"account,omitempty"`

	present  bool             // this run replaces it
	accounts []string         // see [furtherAccounts]
	shape    *resources.Space // nil if Text is nil
}

func (v *version) unchecked() bool { return v.Suspects == nil }

func (s State) storedHistory() (*history, error) {
	h := &history{Schema: historySchema}
	data, err := s.Read(historyFile)
	if data != nil && (json.Unmarshal(data, h) != nil || h.Schema != historySchema || slices.Contains(slices.Concat(h.Versions, h.Away), nil)) {
		err = s.damagedHistory()
	}
	return h, err
}

// readHistory reads the history, and adds the applied policy if the request replaces it or adopts a login.
func (s State) readHistory(req Request) (*history, error) {
	h, err := s.storedHistory()
	if err == nil {
		h.applied, err = s.Read(appliedFile)
	}
	if err != nil {
		return nil, err
	}
	current := slice.Find(h.Versions, func(v *version) bool { return v.unchecked() && bytes.Equal(v.Text, h.applied) })
	if current == nil && (!bytes.Equal(h.applied, req.Text) || len(req.AdoptLogins) > 0) {
		current = &version{Text: h.applied, Until: req.Now().UTC(), present: true}
		h.Versions = append(h.Versions, current)
	}
	if len(req.AdoptLogins) > 0 {
		users, _ := apply.Adoptions(req.Policy, req.AdoptLogins) // the target reports the error
		for user := range users {
			profile, _, _ := strings.Cut(user, ".")
			current.Adopted = sorted.Set(current.Adopted, []string{profile})
		}
	}
	if len(h.Versions) > maxVersions { // drop from the middle: a server may still have the oldest
		h.Versions = slices.Delete(h.Versions, maxVersions/2, maxVersions/2+1)
	}
	h.recall(req.Policy)
	return h, nil
}

func (s State) damagedHistory() error {
	return exit.Failed(fmt.Errorf("%s is damaged, or a newer cotalctl wrote it", show.Path(s.Path(historyFile))),
		"restore it, or delete it and check the consumers of your streams by hand")
}

func (s State) writeHistory(req Request, h *history) error {
	if len(h.Versions)+len(h.Foreign)+len(h.Own)+len(h.Older)+len(h.Accounts)+len(h.Away) == 0 {
		return os.RemoveAll(s.Path(historyFile))
	}
	return s.WriteJSON(req, historyFile, h)
}

// load parses the versions. The policy as last applied is usually the only one.
func (s *Stores) load() (err error) {
	next := s.req.Policy
	for _, v := range s.history.Versions {
		var policy *contract.Contract
		if bytes.Equal(v.Text, s.history.applied) {
			policy, v.shape = s.applied, s.old
		} else if v.Text != nil {
			if policy, err = matrix.ParsePolicy(historyFile, v.Text); err != nil {
				return err
			}
			policy = contract.Renamed(policy, next)
			if v.shape, err = declare(policy); err != nil {
				return err
			}
		}
		if policy != nil {
			v.accounts = furtherAccounts(policy)
		}
		v.Adopted = sorted.Set(v.Adopted, adopters(policy, next))
	}
	return nil
}

// adopters returns the profiles whose users state a login that they did not have under old, which may be nil.
func adopters(old, next *contract.Contract) (profiles []string) {
	had := map[string]string{}
	for _, u := range cmp.Or(old, &contract.Contract{}).Users {
		had[u.Name] = u.Login
	}
	for _, u := range next.Users {
		if u.Login != "" && u.Login != had[u.Name] {
			profiles = append(profiles, u.Profile)
		}
	}
	return profiles
}

func declare(policy *contract.Contract) (*resources.Space, error) {
	if policy == nil {
		return nil, nil
	}
	topology, _ := policy.Topology("")
	return resources.Declare(policy, topology, policy.Name, 1)
}
