//go:build integration

package traffic_test

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
)

const falseName = "false name"

// finding is a disagreement between the product and the servers.
type finding struct {
	kind     string // the same for findings that probably have the same cause
	text     string
	question question // empty for a finding about diff
	missed   fact     // only for a miss
}

func (f finding) isFailure() bool { return !strings.HasPrefix(f.kind, falseName) }

func (o *outcome) questions() (list []question) {
	accounts := slices.Clone(o.Accounts)
	if o.Leaf != nil {
		accounts = append(accounts, account{ID: leafAccount})
	}
	for _, a := range accounts {
		for _, s := range slices.Concat(o.subjects, wildcardQuestions(o.subjects)) {
			p := place{account: a.ID, name: s}
			list = append(list, question{"publish", p, a.name()}, question{"subscribe", p, a.name()})
		}
		for _, s := range a.Streams {
			p := place{a.ID, s.Name, true}
			list = append(list, question{"write", p, a.name()}, question{"read", p, a.name()})
		}
	}
	return list
}

// verdict is the result of comparing the answers of who-can with the facts.
type verdict struct {
	findings []finding
	answers  int
	naming   int // the answers that name a user
	wrong    int // the answers with a false name
}

func (o *outcome) judgeAnswers(questions []question) (v verdict) {
	ask, byOp := whoCan(o.path), map[[2]string][]fact{}
	for _, f := range o.facts.sorted() {
		key := [2]string{f.op(), f.account}
		byOp[key] = append(byOp[key], f)
	}
	for _, q := range questions {
		a, err := ask(q)
		if err != nil {
			if !o.Template { // with a template, an error is the right answer
				v.findings = append(v.findings, finding{kind: "no answer", text: fmt.Sprintf("%s fails: %v", q, err), question: q})
			}
			continue
		}
		done := slices.DeleteFunc(slices.Clone(byOp[[2]string{q.op, q.account}]), func(f fact) bool { return !covers(q.name, f.name) })
		wrong, named := o.falseNames(q, a, done)
		v.findings = slices.Concat(v.findings, o.misses(q, a, done), wrong)
		v.answers, v.naming, v.wrong = v.answers+1, v.naming+min(1, named), v.wrong+min(1, len(wrong))
	}
	return v
}

func (o *outcome) login(id string) login {
	return o.logins[slices.IndexFunc(o.logins, func(l login) bool { return l.id == id })]
}

// misses returns one finding for each user who did what was asked and is not named, or whose profile is not named.
func (o *outcome) misses(q question, a *answer, done []fact) (list []finding) {
	users, profiles, judged := map[string]bool{}, map[string]bool{"": true}, map[string]bool{}
	for _, h := range a.Holders {
		if users[h.User] = true; h.User == "" {
			profiles[h.Profile] = true
		}
	}
	for _, f := range done {
		e, l := o.facts[f], o.login(f.user)
		if e.optional || judged[f.user] || l.unnamed && a.incomplete() || users[l.name] && profiles[l.profile] {
			continue
		}
		judged[f.user] = true
		kind := fmt.Sprintf("miss: %s by %s", q.op, e.way)
		switch {
		case l.unnamed && o.Template:
			kind = "miss: user of a template"
		case l.unnamed:
			kind = "miss: user of a callout"
		case users[l.name]:
			kind += ", only the profile"
		case l.account != f.account && (l.account == leafAccount || f.account == leafAccount):
			kind += ", across a leaf node"
		case l.account != f.account:
			kind += ", from another account"
		}
		list = append(list, finding{kind, fmt.Sprintf("%s misses that %s (%s)", q, f, e.way), q, f})
	}
	return list
}

// falseNames returns one finding for each named user who did not do it in any way, and the number of named users.
func (o *outcome) falseNames(q question, a *answer, done []fact) (list []finding, named int) {
	for _, h := range a.Holders {
		standIn := h.User == "" || h.User == "default permissions" || strings.HasPrefix(h.User, "role ")
		if standIn { // for users that the estate does not have
			continue
		}
		if named++; slices.ContainsFunc(done, func(f fact) bool { return o.login(f.user).name == h.User }) {
			continue
		}
		kind, how := fmt.Sprintf("%s: %s", falseName, q.op), ""
		if len(h.Ways) > 0 {
			kind, how = kind+" by "+h.Ways[0].Kind, h.Ways[0].How
		}
		list = append(list, finding{kind: kind + o.obstacle(q, h.User), text: fmt.Sprintf("%s names %s, who could not: %s", q, h.User, how), question: q})
	}
	return list, named
}

// obstacle names the likely reason why a named user could not do it, or returns "".
func (o *outcome) obstacle(q question, name string) string {
	i := slices.IndexFunc(o.logins, func(l login) bool { return l.name == name })
	if i < 0 {
		return ", an unknown user"
	}
	l := o.logins[i]
	own, asked := o.account(l.account), o.account(q.account)
	switch {
	case own != nil && own.Closed:
		return ", connection limit"
	case l.rights.NoSubscriptions || l.rights.TinyPayload:
		return ", user with limits"
	case l.unnamed:
		return ", callout"
	case asked != nil && slices.ContainsFunc(asked.Mappings, func(m mapping) bool { return covers(m.From, q.name) || covers(q.name, m.From) }):
		return ", mapped subject"
	case own != nil && !own.JetStream:
		return ", no JetStream"
	}
	return ""
}

// anyDiffPasses reports whether diff passes a change in one of the ways in which it may be asked. If only account JWTs have changed, it
// may be given just the configuration that holds them, because many operators do not have the credentials of their users.
func anyDiffPasses(before, after *outcome) bool {
	if diffPasses(before.path, after.path) {
		return true
	}
	others := maps.Clone(after.files)
	others[confFile] = before.files[confFile]
	return before.Form == asJWT && maps.Equal(others, before.files) &&
		diffPasses(filepath.Join(before.path, confFile), filepath.Join(after.path, confFile))
}

// missedGain describes a pair in which users gained, and that diff passed.
func missedGain(before, after *outcome, gained facts) finding {
	f := gained.sorted()[0]
	return finding{kind: "missed gain: " + strings.Join(changedFields(before.estate, after.estate), ", "),
		text: fmt.Sprintf("diff --no-new-access passes, but only in the new estate %s (%s); %d new facts", f, gained[f].way, len(gained))}
}
