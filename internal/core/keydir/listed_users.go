package keydir

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// Roster records a policy's listed users and the credentials that apply has issued to them (docs/design/keys.md#listed-users).
type Roster struct {
	Users map[string]*Member `json:"users"` // keyed by name
	Ended []Issued           `json:"ended"` // credentials of former users and former keys, which must be revoked
	InUse bool               `json:"-"`     // the space has a users.json, or needs that file

	// Leaving contains, during a run, the users whose credentials a policy change revokes. Their credentials are in Ended too.
	Leaving map[string]*Member `json:"leaving,omitempty"`
}

// Member is one listed user.
type Member struct {
	Seed    []byte            `json:"seed,omitempty"`   // the raw seed; empty if the user keeps it
	Stored  bool              `json:"stored,omitempty"` // the seed is in the key store of nsc
	Values  map[string]string `json:"values"`           // the parameters that the credential was issued with
	Issued  []Issued          `json:"issued"`           // one per signing key, the newest last
	RenewAt int64             `json:"renew_at"`         // Unix seconds
	Digest  string            `json:"digest"`           // SHA-256 of the newest credential's file
	Revoked bool              `json:"revoked"`          // revoked by hand, so apply does not renew it

	// Removed means that a restore has set Revoked, because the other version of the space had removed the user. Unlike a user who was revoked
	// by hand, such a user leaves the record as soon as a policy that does not list it is applied.
	Removed bool `json:"removed,omitempty"`
}

// Newest is the record of the user's current credential.
func (m *Member) Newest() Issued { return m.Issued[len(m.Issued)-1] }

// Add records a new credential. It replaces an earlier record with the same keys, keeping the later issue time and the later expiry.
func (m *Member) Add(next Issued) {
	if at := slices.IndexFunc(m.Issued, func(i Issued) bool { return i.Issuer == next.Issuer && i.User == next.User }); at >= 0 {
		next.IssuedAt, next.Expires = max(next.IssuedAt, m.Issued[at].IssuedAt), max(next.Expires, m.Issued[at].Expires)
		m.Issued = slices.Delete(m.Issued, at, at+1)
	}
	m.Issued = append(m.Issued, next)
}

// Admitted returns the users who were not revoked by hand.
func (r *Roster) Admitted() map[string]*Member {
	out := maps.Clone(r.Users)
	maps.DeleteFunc(out, func(_ string, m *Member) bool { return m.Revoked })
	return out
}

// End removes a listed user, and moves the user's credentials to Ended so that they are revoked.
func (r *Roster) End(name string) {
	r.Ended = append(r.Ended, r.Users[name].Issued...)
	delete(r.Users, name)
}

// Leave is like End, but also keeps the user in Leaving, so that the user can be put back if the run is killed before the revocation.
func (r *Roster) Leave(name string) {
	if r.Leaving == nil {
		r.Leaving = map[string]*Member{}
	}
	r.Leaving[name] = r.Users[name]
	r.End(name)
}

// NameOf returns the listed user who holds a key and was not revoked by hand, or "".
func (r *Roster) NameOf(key string) string {
	for name, m := range r.Users {
		if !m.Revoked && m.Newest().User == key {
			return name
		}
	}
	return ""
}

// Records lists all credentials, expired ones too.
func (r *Roster) Records() []Issued {
	out := slices.Clone(r.Ended)
	for _, m := range sorted.Values(r.Users) {
		out = append(out, m.Issued...)
	}
	return out
}

// LostRosterHint is the hint for a missing or damaged record of the listed users.
const LostRosterHint = `restore spaces/NAME/users.json; or remove it and the credentials, run cotalctl revoke "*", and apply with --force`

const listedUsersFile = "users.json"

func listedUsersRel(space string) string { return filepath.Join("spaces", space, listedUsersFile) }

var errIncomplete = errors.New("the records of users are incomplete")

func (r *Roster) complete() bool {
	for _, m := range r.Users {
		if m == nil || len(m.Issued) == 0 {
			return false
		}
	}
	return r.Users != nil
}

// Roster reads the record of a space's listed users. The result is empty if the space has no such record.
func (d *Dir) Roster(space string) (*Roster, error) {
	r := &Roster{}
	there, err := d.readJSON(listedUsersRel(space), r)
	if err == nil && there && !r.complete() {
		err = damageError{fmt.Errorf("%s: %w", d.join(listedUsersRel(space)), errIncomplete)}
	}
	if err != nil {
		return nil, exit.WithHint(err, LostRosterHint)
	}
	r.InUse = there
	if !there {
		r.Users = map[string]*Member{}
	}
	return r, nil
}

// WriteRoster replaces the record of a space's listed users. It leaves out the expired credentials in Ended.
// It writes nothing for a space that needs no such record (see InUse).
func (d *Dir) WriteRoster(space string, r *Roster, now time.Time) error {
	if err := checkName("space", space); err != nil || !r.InUse {
		return err
	}
	ended := slices.DeleteFunc(slices.Clone(r.Ended), func(i Issued) bool { return expired(i.Expires, now) })
	return d.writeJSON(listedUsersRel(space), Roster{Users: r.Users, Ended: ended, Leaving: r.Leaving})
}
