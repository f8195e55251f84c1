package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// judgeImports (D063) reports imports that are not in force. Outside a space it also has what D026 checks inside one.
func judgeImports(j *judging) (out []Result) {
	h := j.snap.Health
	if h == nil {
		return nil
	}
	rounds := append([]*Round[Accountz]{}, h.Loaded...)
	for i := range j.snap.Accounts {
		if !h.Survey {
			rounds = append(rounds, &j.snap.Accounts[i].Accountz)
		}
	}
	if len(rounds) == 0 {
		return nil
	}
	names := accountLabels(rounds)
	unseen := Result{Status: Pass, Got: textfmt.Count(len(rounds), "account") + " with all imports in force"}
	for _, r := range rounds {
		if foreign := func(a Answer[Accountz]) bool { return a.Data != nil && !j.counts(a.Data.Key) }; h.Survey && slices.ContainsFunc(r.Answers, foreign) {
			continue
		}
		connections, last := 0, (*Accountz)(nil)
		for _, m := range j.usable() {
			a, _ := r.good(m.ID)
			if a != nil {
				connections, last = connections+a.Connections, a
				out = append(out, j.accountFaults(a, m, names)...)
			} else if (!r.answered(m.ID) || r.malformed(m.ID)) && h.Survey {
				unseen.Status = Skip
				unseen.Got, unseen.Hint = r.noAnswer("ACCOUNTZ", m.ID)
			}
		}
		if h.Survey && last != nil {
			most, limited := j.limitOf(last, "connections")
			shut := most == 0 && !j.isCallout(last) // it may be meant for leaf nodes, or for nobody
			if limited && !shut && int64(connections) >= most {
				out = append(out, Result{Object: "account " + last.label(), Status: Fail, Got: fmt.Sprintf("%d of %d connections in use", connections, most),
					Hint: "raise the account's connection limit, or close some connections"})
			}
		}
	}
	if len(out) == 0 || unseen.Status == Skip {
		out = append(out, unseen)
	}
	for i := range out {
		out[i].Want = "a usable account, with every import in force"
	}
	return out
}

func (a *Accountz) label() string {
	if a.Claims == nil {
		return a.Key
	}
	return cmp.Or(a.Claims.Name, a.Key)
}

// accountLabels returns the names of accounts by key.
func accountLabels(rounds []*Round[Accountz]) map[string]string {
	names := map[string]string{}
	for _, r := range rounds {
		for _, a := range r.Answers {
			if a.Data != nil {
				names[a.Data.Key] = a.Data.label()
			}
		}
	}
	return names
}

// importStatus is Pass if imports of an account with these subjects concern no line of a policy, and none of its streams.
func (j *judging) importStatus(key string, subjects []string) Status {
	account := j.served(key).Name
	ofJetStream := slices.ContainsFunc(subjects, func(s string) bool { return strings.HasPrefix(s, "$") })
	if !j.knowsUses(account) || len(subjects) == 0 || ofJetStream {
		return Fail
	}
	idle := slice.Map(subjects, func(s string) subject.Pattern { return resources.ForAnyUser(subject.Lenient(s)) })
	stores := func(d resources.Stream) bool {
		stated := d.Config.Patterns("subjects")
		return len(stated) == 0 || subject.AnyOverlap(stated, idle)
	}
	if j.touches(account, idle) || slices.ContainsFunc(j.expect.Used.StreamsIn(account), stores) {
		return Fail
	}
	return Pass
}

// isCallout reports whether an account is that of the auth callout of a policy.
func (j *judging) isCallout(a *Accountz) bool {
	served := j.served(a.Key)
	return served.Key != "" && served.Name == ""
}

func (j *judging) accountFaults(a *Accountz, m *member, names map[string]string) (out []Result) {
	whole := j.snap.Health.Survey
	add := func(status Status, got, hint string) {
		out = append(out, Result{Server: &m.Name, Object: "account " + a.label(), Status: status, Got: got, Hint: hint})
	}
	if a.Expired && whole {
		status := Pass // it may be how a tenant was ended
		if j.served(a.Key).Key != "" {
			status = Fail
		}
		add(status, "expired, so its users are refused", "if it is still needed, sign it again with a later expiry and push it")
		return out
	}
	var idle []string
	for _, line := range a.Idle {
		key := line[strings.LastIndexByte(line, ' ')+1:]
		idle = append(idle, strings.TrimSuffix(line, key)+cmp.Or(names[key], key))
	}
	if len(idle) > 0 {
		add(j.importStatus(a.Key, a.IdleSubjects), "not in force: "+listed(idle), "the other account must be on this server and export the subject with the same type; "+
			"a private export needs a valid activation token, and one with account_token_position the importer's own key in that token")
	}
	if whole && a.Claims != nil && a.Claims.JetStream && !a.JetStream && m.varz.JetStream != nil {
		add(Fail, "its JWT allows JetStream, but that is off for it",
			"its storage limits may exceed what the server has left: lower them, or raise the server's; the log says why")
	}
	return out
}
