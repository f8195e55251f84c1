package doctor

import (
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/nats/expiry"
)

// Expiry is the end of something that logins depend on.
type Expiry struct {
	Kind  string    `json:"kind"` // operator, account, activation or certificate
	Name  string    `json:"name"`
	From  time.Time `json:"from"` // when it was issued
	Until time.Time `json:"until"`
}

func expiries(l expiry.List) []Expiry {
	if len(l) == 0 {
		return nil
	}
	return slice.Map(l.Sorted(), func(i expiry.Item) Expiry { return Expiry(i) })
}

// watched is an expiry, and where it was seen.
type watched struct {
	Expiry
	object string
}

// watch has the expiries of a snapshot, each once for all servers.
type watch struct {
	items  []watched
	needed map[watched]bool // whether the clients of the contract or policy would be hit
}

func (w *watch) add(object string, needed bool, items ...Expiry) {
	for _, e := range items {
		key := watched{e, object}
		was, seen := w.needed[key]
		if !seen {
			w.items = append(w.items, key)
		}
		w.needed[key] = was || needed
	}
}

// judgeExpiries (D075) reports the operators, accounts, activations and certificates whose renewal is due. It fails for an overdue one
// that clients need. D016 has the servers' own certificates, and D041 the credentials.
func judgeExpiries(j *judging) (rows []Result) {
	const want = "no expiry in the next days"
	w := j.watch()
	for _, e := range w.items {
		item := expiry.Item(e.Expiry)
		state := item.State(j.snap.Taken)
		ofOtherCheck := state == expiry.Expired && (e.Kind == expiry.Account || e.Kind == expiry.Activation) // D026 and D063
		if state == expiry.Valid || ofOtherCheck {
			continue
		}
		r := Result{Object: e.object, Status: Pass, Want: want, Got: item.Warning(j.snap.Taken), Hint: item.Remedy()}
		if state >= expiry.Overdue && w.needed[e] {
			r.Status = Fail
		}
		rows = append(rows, r)
	}
	if rows != nil || len(w.items) == 0 {
		return rows
	}
	first := slices.MinFunc(w.items, func(a, b watched) int { return a.Until.Compare(b.Until) })
	return []Result{{Status: Pass, Want: want, Got: textfmt.Count(len(w.items), "item") + "; first, " + expiry.Item(first.Expiry).Says(j.snap.Taken)}}
}

func (j *judging) watch() *watch {
	w := &watch{needed: map[watched]bool{}}
	for _, m := range j.usable() {
		for _, e := range m.varz.Expiries {
			w.add("", expiry.Item(e).Enforced(m.Version), e)
		}
	}
	var rounds []*Round[Accountz]
	for i := range j.snap.Accounts {
		rounds = append(rounds, &j.snap.Accounts[i].Accountz)
	}
	if j.snap.Health != nil {
		rounds = append(rounds, j.snap.Health.Loaded...)
	}
	var accounts []*Accountz
	for _, r := range rounds {
		for _, m := range j.usable() {
			if a, _ := r.good(m.ID); a != nil && a.Claims != nil {
				j.watchAccount(w, a)
				accounts = append(accounts, a)
			}
		}
	}
	j.watchExporters(w, accounts)
	for _, id := range slices.Concat(j.snap.Identities, j.snap.Named) {
		if id.Authority != (Expiry{}) {
			w.add("authority of the servers", true, id.Authority)
		}
	}
	w.add("login of the doctor", true, j.snap.Presented...)
	return w
}

// watchAccount adds an account. Without a contract or a policy, only the system account is known to be needed: an expiry may be how a
// tenant is ended. An activation is needed as D063 decides for an import that is not in force.
func (j *judging) watchAccount(w *watch, a *Accountz) {
	declared := len(j.expect.Keys)+len(j.expect.Served) > 0
	own := declared && j.counts(a.Key) || a.Key == j.view.systemKey()
	if declared && !own {
		return
	}
	for _, e := range a.Claims.Expiries {
		needed := own
		if e.Kind == expiry.Activation {
			needed = own && j.importStatus(a.Key, a.Claims.Activated[e.Name]) == Fail
		}
		w.add("account "+a.label(), needed, e)
	}
}

// watchExporters adds the accounts that those of the contract or policy import from. Once one has expired, none of its users can serve them.
func (j *judging) watchExporters(w *watch, accounts []*Accountz) {
	if len(j.expect.Keys)+len(j.expect.Served) == 0 {
		return
	}
	needed := map[string]bool{}
	for _, a := range accounts {
		if !j.counts(a.Key) {
			continue
		}
		for key, subjects := range a.Claims.Imported {
			needed[key] = needed[key] || j.importStatus(a.Key, subjects) == Fail
		}
	}
	for _, a := range accounts {
		if need, exports := needed[a.Key]; exports {
			w.add("account "+a.label(), need, slice.Filter(a.Claims.Expiries, func(e Expiry) bool { return e.Kind == expiry.Account })...)
		}
	}
}
