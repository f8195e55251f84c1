package cutover

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// NewSpace describes the new space. Only Now is required.
type NewSpace struct {
	Space, Topology string
	Accounts        []*keydir.Account // accounts of all spaces in the directory
	Now             time.Time
}

// Check classifies the users of an inventory, and finds what the old and unknown ones can reach in the new space.
func (c *Cut) Check(estate *inventory.Estate, target NewSpace) (*Report, error) {
	r := &Report{Schema: "cotalctl/cutover-check/v1", From: c.From, To: c.New.Name, Cite: c.Cite, Assumed: len(target.Accounts) == 0,
		Mixed: []string{}, Disagreements: []string{}, NotTried: []string{},
		Skipped: append([]string{}, inventory.SkippedFiles(estate.Skipped)...)}
	old, err := newMatcher(c.Old)
	next, other := newMatcher(c.New)
	if err := errors.Join(err, other); err != nil {
		return nil, err
	}
	for _, u := range estate.Users {
		r.Credentials = append(r.Credentials, c.classify(u, old, next))
	}
	if r.Space, err = r.newSpace(target.Space); err != nil {
		return nil, err
	}
	if err := record.CheckName(c.New, r.Space); err != nil {
		return nil, err
	}
	r.locate(target)
	was, _ := c.Old.Topology("")
	if _, declared := c.New.Topology(was.Name); declared && r.Cut != Beside { // a space keeps its topology
		target.Topology = cmp.Or(target.Topology, was.Name)
	}
	placed, err := grantee.NewContract(c.New, target.Topology, r.Space)
	if err != nil {
		return nil, exit.Usage(err, "")
	}
	r.Topology = placed.Placed.Name
	return r, c.judge(r, placed, target)
}

// newSpace is the given space, else the only one that the credentials name.
func (r *Report) newSpace(given string) (string, error) {
	if given != "" {
		return given, nil
	}
	var names []string
	for _, c := range r.Credentials {
		if c.Space != "" {
			names = deputy.Union(names, c.Space)
		}
	}
	if len(names) != 1 {
		return "", exit.Usage(fmt.Errorf("--space is required, because the credentials name %d spaces %v", len(names), names), "name the new space")
	}
	return names[0], nil
}

func (s NewSpace) account(key string) *keydir.Account {
	return slice.Find(s.Accounts, func(a *keydir.Account) bool { return a.Public == key })
}

// locate sets each credential's Place. Without a directory, an account belongs to the new space if any of its users names that space.
func (r *Report) locate(target NewSpace) {
	named, renewed := map[string]bool{}, map[string]bool{}
	for _, c := range r.Credentials {
		named[c.Account] = named[c.Account] || c.Space == r.Space
		renewed[c.Account] = renewed[c.Account] || c.Class == New
	}
	for _, c := range r.Credentials {
		switch account := target.account(c.Account); {
		case c.user.May != nil && c.user.May.System:
			c.Place = System
		case c.Account == "", r.Assumed && (named[c.Account] || c.Space == ""), account != nil && account.Space == r.Space:
			c.Place = InPlace
		case r.Assumed, account != nil:
			c.Place = Beside
		default:
			c.Place = Foreign
		}
		c.Ended = ended(c.user, target.Now)
		if c.mayBeOld() && (c.Place == InPlace || c.Place == Beside && r.Cut == "") {
			r.Cut = c.Place
		}
		if c.Class == Old && c.Account != "" && renewed[c.Account] {
			r.Mixed = deputy.Union(r.Mixed, c.Account)
		}
	}
}

func ended(u *inventory.User, now time.Time) string {
	switch {
	case u.JWT == nil:
	case u.JWT.Expires != 0 && u.JWT.Expires < now.Unix():
		return "expired"
	case u.Account != nil && u.Account.JWT != nil && u.Account.JWT.IsClaimRevoked(u.JWT):
		return "revoked"
	}
	return ""
}

// judge finds the parts of the new space that each credential can reach, and says what to do with the credential.
func (c *Cut) judge(r *Report, placed *grantee.Contract, target NewSpace) error {
	if placed.Space(r.Space); len(placed.Problems) > 0 {
		return placed.Problems.Err()
	}
	surfaces := map[string]*surface{}
	for _, cred := range r.Credentials {
		if may := cred.user.May; may == nil || may.Unknown || cred.Class == New || cred.Place == Foreign || cred.Place == System {
			continue
		}
		account := placed.Placed.Accounts[0]
		if known := target.account(cred.Account); known != nil && cred.Place == InPlace {
			account = cmp.Or(known.Account, account)
		}
		if surfaces[account] == nil {
			surfaces[account] = c.surface(placed, account)
		}
		surfaces[account].judge(cred)
		if cred.mayBeOld() && cred.Ended == "" {
			cred.Advice = advice(c.New, cred)
		}
	}
	return placed.Problems.Err()
}

func advice(next *contract.Contract, cred *Credential) string {
	switch {
	case cred.Class == Both:
		return "revoke it and mint a new one, unless it was minted after the cutover"
	case len(cred.Profiles) == 0 || next.Profiles[cred.Profiles[0]] != nil:
		return "revoke it, then mint a new one"
	}
	return "revoke it"
}
