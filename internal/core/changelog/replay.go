package changelog

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/matrix"
)

// Past is who could log in at some time, and under which rules.
type Past struct {
	Since   *Entry             // the last entry that states the policy or the contract
	Policy  *contract.Contract // with only those users who could log in; nil for a space with a contract
	Minted  []apply.Login
	Whole   bool     // the log has every credential that was minted
	Offline bool     // no server is known to have had the policy
	Copies  []string // the streams that have lost a source, and may still hold its messages
	Doubts  []string // why the access may have been different
}

type replay struct {
	Past
	applies []*Entry
	barred  map[string]bool          // listed users, by name
	expires map[string]int64         // of the same, where that is known
	minted  map[string][]apply.Login // by key
	open    string                   // why the last apply may not be in force
}

// At replays the log up to a time. older are credentials that are on record elsewhere; those from before the log count too. stored
// is the file of the policy that is on record now, or nil.
func (l *Log) At(at time.Time, older []apply.Login, stored []byte) (*Past, error) {
	first := slices.IndexFunc(l.Entries, func(e *Entry) bool { return e.Policy != "" || e.Contract != "" })
	if first < 0 && len(l.Damaged) > 0 {
		return nil, exit.Failed(fmt.Errorf("the record does not reach back: %s", l.Damaged[0]), "restore the log, or leave out --at for the present")
	}
	if first < 0 {
		return nil, exit.Failed(errors.New("the record does not reach back: no change is logged yet"), "leave out --at for the present")
	}
	begin := l.Entries[first]
	r := &replay{barred: map[string]bool{}, expires: map[string]int64{}, minted: map[string][]apply.Login{}}
	r.Whole = begin.First
	for _, login := range older {
		if !r.Whole && login.IssuedAt <= begin.At().Unix() {
			r.issue(login)
		}
	}
	taken := 0
	for ; taken < len(l.Entries) && !l.Entries[taken].At().After(at); taken++ {
		r.take(l.Entries[taken], l.Entries[taken+1:])
	}
	if r.Since == nil {
		return nil, exit.Failed(fmt.Errorf("the record does not reach back to %s: it begins at %s", textfmt.Stamp(at), begin.Time),
			"cotalctl log shows what it has")
	}
	if r.open != "" {
		r.Doubts = append(r.Doubts, r.open)
	} else if r.missesChange(l.Entries[taken:], stored) {
		r.Doubts = append(r.Doubts, "the policy has changed at some time after "+r.Since.Time+", and the log lacks that change")
	}
	if slices.ContainsFunc(l.Entries[taken:], func(e *Entry) bool { return !e.At().After(at) }) {
		r.Doubts = append(r.Doubts, "earlier times follow the entry of "+l.Entries[taken].Time+", so a clock was wrong")
	}
	for _, d := range l.Damaged {
		if d.Before <= taken && d.Before > slices.Index(l.Entries, r.Since) {
			r.Doubts = append(r.Doubts, d.String())
		}
		r.Whole = r.Whole && d.Before > taken
	}
	r.Minted = slices.DeleteFunc(slices.Concat(sorted.Values(r.minted)...), func(m apply.Login) bool { return m.Expires < at.Unix() })
	return &r.Past, r.readPolicy(at)
}

// missesChange reports whether the next apply, or else the present, has found another policy on record than the last one that is logged.
// Lines were cut from the log then, or a release without a log has run.
func (r *replay) missesChange(later []*Entry, stored []byte) bool {
	found := Digest(Text(stored))
	if next := slice.Find(later, func(e *Entry) bool { return e.Policy != "" }); next != nil {
		found = next.Replaces
	}
	return found != "" && r.Since.Policy != "" && found != Digest(r.Since.Policy)
}

func (r *replay) take(e *Entry, later []*Entry) {
	switch e.Event {
	case Apply:
		r.open = "the apply of " + e.Time + " had not finished, so an earlier policy may still have been in force"
		if outcome := outcomeIn(later); outcome != nil && outcome.Void {
			return
		}
		r.rename(e.Renamed)
		for _, item := range e.Items {
			if item.Key == "sources" && item.Mark == apply.Remove {
				r.Copies = slice.AppendNew(r.Copies, item.Name)
			}
		}
	case Outcome:
		r.open = ""
		r.Offline = len(e.Reached) == 0
		if e.Error != "" {
			r.open = "the apply of " + e.Time + " ended with an error: " + e.Error
		}
	}
	r.end(e.Ended)
	if e.Policy != "" || e.Contract != "" {
		r.Since = e
	}
	if e.Policy != "" {
		r.applies = append(r.applies, e)
		clear(r.barred)
	}
	for _, name := range e.Barred {
		r.barred[name] = true
	}
	for _, login := range e.Issued {
		r.issue(login)
	}
}

// outcomeIn returns the outcome of an Apply from the entries after it, or nil.
func outcomeIn(later []*Entry) *Entry {
	if i := slices.IndexFunc(later, func(e *Entry) bool { return e.Event == Outcome || e.Event == Apply }); i >= 0 && later[i].Event == Outcome {
		return later[i]
	}
	return nil
}

func (r *replay) issue(login apply.Login) {
	if login.Listed {
		if earlier, known := r.expires[login.Name]; known && login.Expires != 0 { // a renewal ends nothing
			login.Expires = max(login.Expires, earlier)
		}
		r.expires[login.Name] = login.Expires
	} else if !slices.ContainsFunc(r.minted[login.Key], func(m apply.Login) bool { return m.IssuedAt == login.IssuedAt && m.Expires == login.Expires }) {
		r.minted[login.Key] = append(r.minted[login.Key], login)
	}
}

func (r *replay) end(logins []apply.Login) {
	for _, login := range logins {
		if login.Listed {
			r.barred[login.Name] = true
			delete(r.expires, login.Name)
		}
		r.minted[login.Key] = slices.DeleteFunc(r.minted[login.Key], func(m apply.Login) bool { return m.IssuedAt == login.IssuedAt })
	}
}

func (r *replay) rename(renames contract.Renames) {
	if len(renames) == 0 {
		return
	}
	for name, expires := range maps.Clone(r.expires) {
		delete(r.expires, name)
		r.expires[renames.Of(name)] = expires
	}
	for _, logins := range r.minted {
		for i, m := range logins {
			logins[i].Name, logins[i].Profile = renames.Of(m.Name), renames.Of(m.Profile)
		}
	}
}

// readPolicy parses the last policy. One without the key "users" leaves those of an earlier one as they are.
func (r *replay) readPolicy(at time.Time) error {
	for _, e := range slices.Backward(r.applies) {
		policy, err := matrix.ParsePolicy("the policy of "+e.Time, []byte(e.Policy))
		if err != nil {
			return err
		}
		r.Policy = cmp.Or(r.Policy, policy)
		if policy.Users != nil || len(r.expires) == 0 {
			r.Policy.Users = slices.DeleteFunc(contract.Renamed(policy, r.Policy).Users, func(u contract.User) bool {
				expired := r.expires[u.Name] != 0 && r.expires[u.Name] < at.Unix()
				return r.barred[u.Name] || expired || r.Policy.Profiles[u.Profile] == nil
			})
			break
		}
	}
	return nil
}
