package inbox

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/broker/aep/danger"
	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/broker/aep/internal/redacted"
	"github.com/cotalctl/cotalctl/broker/aep/rules"
	"github.com/cotalctl/cotalctl/wire/aep"
)

var errNoRule = &Problem{"no-rule", "No rule can approve this request, or your login may not make one."}

// rules returns the active rules that the login may see, oldest first.
func (v *view) rules() []rules.Rule {
	return slices.DeleteFunc(v.c.Rules.InForce(""), func(r rules.Rule) bool { return !v.knows(r.Entry) })
}

func ruleKey(r rules.Rule) string { return strconv.FormatUint(r.Stored, 10) }

func (v *view) ruleList() Rules {
	used := map[uint64]int{}
	for _, r := range v.requests(func(r *request) bool { return r.closing() != nil && v.knows(r.closing().Entry) }) {
		if rule, ok := v.ruleOf(r); ok {
			used[rule.Stored]++
		}
	}
	out := Rules{Time: millis(v.now), ByRules: v.byRules(v.recent())}
	for _, r := range slices.Backward(v.rules()) {
		at := refOf(r.Entry, "")
		row := Rule{Key: ruleKey(r), Scope: r.Scope, Party: r.Owner, By: r.By, Ends: millis(r.Ends), Used: used[r.Stored],
			Remove: v.maySend(at, rules.Remove)}
		if v.reads(r.Entry) {
			row.Command, row.More, row.Cwd, row.Host = danger.Line(r.Command, danger.MaxText), r.More, danger.Line(r.Cwd, maxText), line(r.Host)
			row.Also = v.also(r)
			row.Idle = r.CommandDigest == "" && redacted.Maybe(r.Command) || r.CwdDigest == "" && redacted.Maybe(r.Cwd)
		}
		if r.Scope == rules.Session {
			row.Title = v.title(at, v.about(at))
		}
		out.List = append(out.List, row)
	}
	return out
}

// also says what a rule approves besides its own words.
func (v *view) also(r rules.Rule) string {
	switch {
	case !r.More:
		return ""
	case v.list.Judge(danger.Request{Text: r.Command, Shell: true}).Targets:
		return "It also approves further options that start with a dash. They can change what runs. A further target needs a person."
	}
	return "It also approves further arguments and options, except those that force or delete. They can change what the program does."
}

func (h *Inbox) about(at ref) about {
	h.mu.RLock()
	defer h.mu.RUnlock()
	if s := h.state.sessions[at]; s != nil {
		return s.about
	}
	return about{}
}

// draft builds the rule for a Choice. It takes the command from the stored request, never from what the browser sent.
func (v *view) draft(r *request, more bool, scope string, life time.Duration) (rules.Rule, error) {
	if !v.mayRule(r) || more && !r.verdict().Widens {
		return rules.Rule{}, errNoRule
	}
	t := r.wants.Terms(scope)
	t.Ends = v.now.Add(life).UTC()
	if more {
		t.Command, t.CommandDigest, t.More = r.verdict().Alike(), "", true
	}
	rule, err := rules.New(&eventlog.Entry{Event: r.Event, Owner: r.Owner, At: v.now}, t, v.list)
	if err != nil {
		return rule, &Problem{errNoRule.Code, "This rule cannot be made: " + err.Error() + "."}
	}
	if !rule.Covers(r.wants, r.verdict()) {
		return rule, &Problem{errNoRule.Code, "This rule cannot be made: it would not approve this request."}
	}
	return rule, nil
}

func (v *view) offer(r *request) (Offer, error) {
	past := v.requests(func(o *request) bool { return o.Owner == r.Owner && v.now.Sub(o.At) < day && v.shows(o) })
	offer := Offer{Time: millis(v.now), Total: len(past)}
	for _, scope := range []string{rules.Session, rules.Folder, rules.Party} {
		for _, more := range []bool{false, true} {
			rule, err := v.draft(r, more, scope, day)
			if err != nil {
				continue
			}
			c := Choice{Command: danger.Line(rule.Command, danger.MaxText), More: more, Also: v.also(rule), Scope: scope}
			for _, o := range past {
				if rule.Covers(o.wants, o.verdict()) {
					c.Would++
				}
			}
			offer.Choices = append(offer.Choices, c)
		}
	}
	if offer.Choices == nil {
		return Offer{}, errNoRule
	}
	offer.Note = "It may run code that the agent has written itself."
	if strings.Contains(r.verdict().Alike(), "test") {
		offer.Note = "Tests run code that the agent may have written itself."
	}
	return offer, nil
}

// addRule stores a rule, and approves the request that it is made from. It succeeds only if the rules.Book has accepted the rule.
func (v *view) addRule(ctx context.Context, r *request, n NewRule) (key string, err error) {
	if n.Seconds < 1 || n.Seconds > int64(rules.MaxLife/time.Second) {
		return "", &Problem{"invalid", "A rule must last between a second and 7 days."}
	}
	draft, err := v.draft(r, n.More, n.Scope, time.Duration(n.Seconds)*time.Second)
	switch ended := v.sessions(func(s *session) bool { return s.key == r.about.key && s.phase == "ended" }); {
	case err != nil:
		return "", err
	case n.Seen != r.seen():
		return "", errChanged
	case n.Scope == rules.Session && len(ended) > 0:
		return "", &Problem{"closed", "The session has ended."}
	}
	terms := digest(r.key(), n.Scope, strconv.FormatBool(n.More))
	e := aep.Event{Type: rules.Add, ID: terms, Session: r.Session, Cause: r.ID}
	if mark := v.login.Mark(); mark != "" {
		e.Extensions = map[string]any{rules.MakerExtension: mark}
	}
	command, err := v.command(n.ID, e, draft.Terms)
	if err == nil {
		err = v.store(ctx, command, r.Owner)
	}
	if err != nil {
		return "", err
	}
	list := v.c.Rules.InForce(r.Owner)
	i := slices.IndexFunc(list, func(r rules.Rule) bool { return r.ID == command.ID })
	if i < 0 {
		return "", &Problem{errNoRule.Code, "The rule is not active: it was taken back, the party has too many, or the clocks differ."}
	}
	if err := v.answer(ctx, r, Answer{ID: n.ID, Option: allow, Seen: n.Seen}); err != nil && !errors.Is(err, errClosed) {
		p := v.problem(err)
		return "", &Problem{p.Code, "The rule is active, but this request is not answered. " + p.Detail}
	}
	return ruleKey(list[i]), nil
}

func (v *view) removeRule(ctx context.Context, key string) error {
	list := v.rules()
	i := slices.IndexFunc(list, func(r rules.Rule) bool { return ruleKey(r) == key })
	if i < 0 {
		return errUnknown
	}
	r := list[i]
	command, err := v.command(rand.Text(), aep.Event{Type: rules.Remove, Session: r.Session, Subject: r.ID, Cause: r.ID}, struct{}{})
	if err != nil {
		return err
	}
	return v.store(ctx, command, r.Owner)
}

// store puts a command into the log without routing it, and waits until the rules.Book has read it.
func (v *view) store(ctx context.Context, command *aep.Event, owner string) error {
	if v.login.Anonymous {
		return errForbidden
	}
	stored, err := v.c.Log.Send(ctx, v.login, command, eventlog.Target{Owner: owner})
	if err != nil {
		return err
	}
	return v.c.Rules.CatchUp(ctx, stored)
}
