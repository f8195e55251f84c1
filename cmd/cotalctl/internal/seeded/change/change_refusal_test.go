//go:build integration

package change

import (
	"slices"
	"strings"
)

// This file checks a run that exits with 3, and has the consent with which an operator repeats it.

// consentTo returns the flags that agree to the harms of a plan, and to no others.
func (w *changeWorld) consentTo(r changeResult) (flags []string) {
	for _, i := range r.Items {
		switch {
		case !i.needsForce() || i.agreed(flags):
		case i.Consent == "":
			w.fail("a harm has no word for --force-only", "%s: %s", i.Name, i.Text)
		default:
			flags = append(flags, changeForceOnly+"="+i.Consent)
		}
	}
	return flags
}

// agreed reports whether the item is a harm to which the flags agree.
func (i changeItem) agreed(flags []string) bool {
	return i.needsForce() && (slices.Contains(flags, changeForce) || slices.Contains(flags, changeForceOnly+"="+i.Consent))
}

// mayHarm reports whether the flags agree to a harm of a stream, or of one of its consumers.
func (r changeResult) mayHarm(s changeStream, flags []string) bool {
	return slices.Contains(flags, changeForce) || slices.ContainsFunc(r.Items, func(i changeItem) bool {
		store, _, _ := strings.Cut(i.Name, "/")
		return i.agreed(flags) && changeNames([]string{store}, s.name())
	})
}

// mayMoveUsers reports whether the flags agree to a harm that is not about a store.
func (r changeResult) mayMoveUsers(flags []string) bool {
	ofAccess := func(i changeItem) bool { return i.agreed(flags) && !i.aboutStore() }
	return slices.Contains(flags, changeForce) || slices.ContainsFunc(r.Items, ofAccess)
}

// onlyAboutStores reports whether all reasons for an exit 3 are streams, buckets and consumers.
func (r changeResult) onlyAboutStores(flags []string) bool {
	reasons := slices.DeleteFunc(slices.Clone(r.Items), func(i changeItem) bool {
		return !i.objects() || i.agreed(flags) && i.Effect != "widens"
	})
	return len(reasons) > 0 && !slices.ContainsFunc(reasons, func(i changeItem) bool { return !i.aboutStore() })
}

// onlyRemoves reports whether a run has refused its policy, and has taken users or profiles out of the one in force.
func (r changeResult) onlyRemoves() bool { return !r.Applied && len(r.Removed) > 0 }

func (r changeResult) removes(profile, user string) bool {
	return slices.Contains(r.Removed, profile) || slices.Contains(r.Removed, profile+"."+user)
}

func (w *changeWorld) checkRefusal(p changePolicy, r changeResult, state changeState, flags []string) {
	admitted := w.connectAll(p)
	for _, l := range w.logins {
		_, listed := l.rights(p)
		if r.Applied && !listed && l.current() && !slices.Contains(admitted, l) {
			l.user.account = "" // a later user of this name is a new one
		}
	}
	if len(r.Items) == 0 {
		w.counts["exit 3 without a plan: "+changeReason(r.stderr)]++
	}
	if r.onlyAboutStores(flags) {
		w.checkUnlistedAreOut(p, r, admitted)
	}
	if len(r.consumers()) == 0 {
		return
	}
	w.counts[changeNamedConsumer]++
	probe := changeProbe{changeWorld: w, policy: p, result: r, streams: state}
	if len(probe.stores(admitted, false)) == 0 {
		w.counts[changeNamedHarmless]++
	}
}

// checkUnlistedAreOut checks a run that exited with 3 only because of a stream or consumer.
func (w *changeWorld) checkUnlistedAreOut(p changePolicy, r changeResult, admitted []*changeLogin) {
	for _, l := range w.logins {
		if _, ok := l.rights(p); ok || l.user.minted || l.ended {
			continue
		}
		waitsForGrants := w.removalHarms(p, r, l.user.profile) || l.user.movesIn(p, admitted)
		if waitsForGrants && !r.Applied {
			continue
		}
		w.counts["unlisted users checked after exit 3"]++
		if slices.Contains(admitted, l) {
			w.fail("an unlisted user stays in after an exit 3 that is about a store", "%s can log in", l)
		}
	}
}

// movesIn reports whether p lists the user's name in a profile in which it has no login yet.
func (u *changeUser) movesIn(p changePolicy, admitted []*changeLogin) bool {
	return slices.ContainsFunc(p.Profiles, func(f changeProfile) bool {
		_, listed := f.Users[u.name]
		return listed && !slices.ContainsFunc(admitted, func(l *changeLogin) bool { return l.user.profile == f.Name && l.user.name == u.name })
	})
}

// removalHarms reports whether p removes a profile, and the run is refused for the messages of one of that profile's consumers.
func (w *changeWorld) removalHarms(p changePolicy, r changeResult, profile string) bool {
	if _, stays := p.profile(profile); stays {
		return false
	}
	var consumers []string
	for _, f := range w.granted {
		for _, l := range f.Lines {
			if f.Name == profile && l.Op == "consume" {
				name := l.Store + "/" + l.consumer(profile)
				consumers = slices.Concat(consumers, []string{name}, f.anyHolder().expand(name))
			}
		}
	}
	return slices.ContainsFunc(r.Items, func(i changeItem) bool { return i.needsForce() && slices.Contains(consumers, i.Name) })
}

// checkRemovals checks a run that has refused p and removed users. They are out for good, and the others keep the grants in force.
func (w *changeWorld) checkRemovals(p changePolicy, r changeResult) {
	w.counts["refused runs that removed users"]++
	admitted := w.connectAll(w.inForce)
	for _, l := range w.logins {
		_, listed := l.rights(p)
		in := slices.Contains(admitted, l)
		removed := r.removes(l.user.profile, l.user.name)
		switch {
		case l.ignored:
		case removed && listed:
			w.failLogin(l, "a refused run removes a user who is still listed", "%s", l)
		case removed && in:
			w.failLogin(l, "a removed user can log in", "%s", l)
		case removed:
			l.end()
		case w.settled && l.current() && !in:
			w.failLogin(l, "a refused run locks out a user that it does not name", "%s", l)
		}
	}
	if w.settled {
		probe := changeProbe{changeWorld: w, policy: w.inForce}
		probe.subjects(admitted)
	}
	w.settled = false
}

// checkRemovals checks that a run which has refused next has locked out exactly those that it names, and only those that next lacks.
func (w *flowWorld) checkRemovals(next flowPolicy, r changeResult) {
	w.counts["refused runs that removed users"]++
	for _, c := range w.clients {
		if c.ended {
			continue
		}
		s, _ := w.owner(c)
		stays := slices.ContainsFunc(next.Services, func(s flowService) bool { return s.first() == c.first })
		harmed := slices.ContainsFunc(r.Items, func(i changeItem) bool { return i.needsForce() && strings.HasSuffix(i.Name, "/"+c.first) })
		switch removed := r.removes(s.Name, c.user); {
		case removed && stays:
			w.stop("a refused run removes a user who is still listed", "%s.%s", s.Name, c.user)
		case removed && harmed:
			w.stop("a refused run removes the reader of a backlog", "%s.%s", s.Name, c.user)
		case removed == w.reconnect(c):
			w.stop("a refused run locks out other users than it names", "%s.%s; it names %v", s.Name, c.user, r.Removed)
		}
	}
}
