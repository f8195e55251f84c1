package inbox

import (
	"cmp"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/broker/aep/control"
	"github.com/cotalctl/cotalctl/broker/aep/danger"
	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/broker/aep/hooks"
	"github.com/cotalctl/cotalctl/broker/aep/login"
	"github.com/cotalctl/cotalctl/broker/aep/rules"
	"github.com/cotalctl/cotalctl/wire/aep"
)

const (
	maxText    = 2000 // limit in bytes for a reason or an agent's description
	maxOptions = 32
)

// view is the inbox for one login at one moment.
type view struct {
	*Inbox
	login  *login.Login
	now    time.Time
	may    map[string]bool // cache of MaySubscribe
	claims map[ref]control.Claim
}

func (h *Inbox) view(l *login.Login) *view {
	return &view{Inbox: h, login: l, now: time.Now(), may: map[string]bool{}}
}

// MaySubscribe caches the login's permission checks, because a session's events share a few subjects.
func (v *view) MaySubscribe(subject string) bool {
	may, known := v.may[subject]
	if !known {
		may = v.login.MaySubscribe(subject)
		v.may[subject] = may
	}
	return may
}

// knows reports whether the login may see an event at any level. reads reports whether it may see the event uncut.
func (v *view) knows(e *eventlog.Entry) bool { return e.For(v, aep.Full) != nil }
func (v *view) reads(e *eventlog.Entry) bool { return e.For(v, aep.Full) == e.Event }

// sees is like reads, but takes the mark of an event that the session's owner published, instead of the event.
func (v *view) sees(at ref, m mark) bool {
	subject, err := v.c.Log.Space().Subject(&aep.Event{Type: m.typ, Session: at.session, Capture: m.capture}, at.owner, at.owner)
	return err == nil && v.MaySubscribe(subject)
}

func (v *view) shows(r *request) bool { return r.readable && v.reads(r.Entry) }

func (v *view) dangerous(r *request) bool { return r.severe() || v.shows(r) && r.verdict().Dangerous() }

// maySend reports whether the login may publish a command of this type in the session.
func (v *view) maySend(at ref, typ string) bool {
	subject, err := v.c.Log.Space().Subject(&aep.Event{Type: typ, Session: at.session, Capture: aep.Redacted}, at.owner, v.login.Party())
	return err == nil && !v.login.Anonymous && v.login.MayPublish(subject)
}

// orders returns the commands that the login may send and the session's agent accepts.
func (v *view) orders(at ref) May {
	if v.claims == nil {
		v.claims = map[ref]control.Claim{}
		for _, c := range v.c.Router.Roster(v) {
			v.claims[ref{owner: c.Party, session: c.Session}] = c
		}
	}
	may := func(typ string) bool { return v.maySend(at, typ) && v.claims[at].Accepts(typ) }
	return May{Stop: may("control.cancel") && v.reaches(at), Pause: may("control.pause"), Resume: may("control.resume")}
}

func millis(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMilli()
}

func (v *view) row(r *request) Row {
	row := Row{Key: r.key(), State: v.stateOf(r), Hidden: !v.shows(r), Dangerous: v.dangerous(r), Asked: millis(r.At), Expires: millis(r.expires),
		Session: r.about.key, Party: r.Owner, Title: v.title(refOf(r.Entry, ""), r.about), Host: line(r.wants.Host), Outcome: v.outcome(r)}
	if !row.Hidden {
		row.Command = r.short()
	}
	return row
}

// stateOf returns the request's state. If the login may not see the event that closed the request, the state is always Answered.
func (v *view) stateOf(r *request) State {
	if end := r.closing(); end != nil && !v.knows(end.Entry) {
		return Answered
	}
	return r.state(v.now)
}

func (v *view) outcome(r *request) *Outcome {
	end, state := r.closing(), v.stateOf(r)
	switch {
	case state == Waiting:
		return nil
	case end == nil:
		return &Outcome{At: millis(r.deadline()), Via: "nobody"}
	case state == Expired || state == Gone:
		return &Outcome{At: millis(end.At), Via: "nobody"}
	}
	o := &Outcome{At: millis(end.At), Via: "agent"}
	if !v.knows(end.Entry) {
		return o
	}
	o.Option = line(r.option())
	if tap := r.used(); tap != nil {
		o.Via, o.At = "person", millis(tap.At)
		if v.knows(tap.Entry) {
			o.By = tap.By
		}
		if v.reads(tap.Entry) {
			o.Reason = danger.Line(tap.data.Answer.Text, maxText)
		}
	} else if rule, ok := v.ruleOf(r); ok {
		if o.Via = "rule"; v.knows(rule.Entry) {
			o.By = rule.By
		}
	} else if r.atTerminal() {
		o.Via = "terminal"
	}
	return o
}

// ruleOf returns the rule that the agent names for its approval, if that rule was active and covers the request.
func (h *Inbox) ruleOf(r *request) (rules.Rule, bool) {
	end := r.closing()
	if end == nil || end.data.Answer.Option != allow {
		return rules.Rule{}, false
	}
	id, _ := end.Extensions[hooks.ExtRule].(string)
	rule, ok := h.c.Rules.Get(r.Owner, id)
	return rule, ok && rule.Stored < end.Stored && r.At.Before(rule.Ends.Add(lapse)) && rule.Covered(r.wants, r.verdict())
}

// limit returns the value of Request.Limit for r.
func (v *view) limit(r *request) string {
	switch via := r.data.RespondVia; {
	case !v.maySend(refOf(r.Entry, ""), respond):
		return "look"
	case via != nil && !slices.Contains(via, "control") || r.data.Kind == "form":
		return "terminal"
	case !v.reads(r.Entry):
		return "hidden"
	case !r.readable:
		return "uncaptured"
	case !r.wants.Whole:
		return cmp.Or(map[string]string{"end": "shortened", "code": "redacted", "encoding": "encoding"}[r.data.Hook.Lacks], "incomplete")
	case r.verdict().Marks:
		return "marks"
	case r.verdict().Crowded:
		return "labels"
	case r.verdict().TooLong:
		return "shortened"
	}
	return ""
}

// mayRule reports whether the login may make a rule from a request.
func (v *view) mayRule(r *request) bool {
	return v.limit(r) == "" && r.offers(allow) && r.verdict().Exact && v.maySend(refOf(r.Entry, ""), rules.Add)
}

// request returns a request's details, without the steps that preceded it.
func (v *view) request(r *request) Request {
	out := Request{Row: v.row(r), Time: millis(v.now), Kind: "other", Tool: line(r.Subject), Agent: line(r.Agent),
		Started: millis(r.about.started), Limit: v.limit(r), May: v.orders(refOf(r.Entry, "")), Alone: "The command is not shown"}
	if slices.Contains([]string{"permission", "input", "auth", "review", "form"}, r.data.Kind) {
		out.Kind = r.data.Kind
	}
	if then := r.Extensions[hooks.ExtElse]; then == deny || then == "ask" {
		out.Else = then.(string)
	}
	out.Why = limits[out.Limit]
	if out.Hidden {
		out.Warning = v.list.Judge(danger.Request{Severe: r.severe()}).Warning()
	} else {
		out.show(r)
	}
	if out.State == Waiting {
		free := out.Limit == ""
		out.May.Allow, out.May.Choose, out.May.Write = free && r.offers(allow), free && out.Options != nil, free && len(r.data.Options) == 0
		out.May.Deny = out.Limit != "look" && out.Limit != "terminal" && r.offers(deny)
	}
	out.May.Rule = v.mayRule(r)
	out.Timeline, out.Mine = v.timeline(r, out.Row)
	return out
}

// show fills in the fields that require permission to read the request.
func (out *Request) show(r *request) {
	verdict := r.verdict()
	out.Command, out.Seen, out.Shell, out.Cwd = verdict.Text(), r.seen(), r.wants.Shell, danger.Line(r.wants.Cwd, maxText)
	out.Warning, out.Labels, out.Names, out.Alone = verdict.Warning(), verdict.Labels, verdict.Names, verdict.Alone
	out.Files = verdict.Files
	if !r.wants.Whole {
		out.Alone = "The command is not whole"
	}
	if r.data.Hook != nil {
		out.Says = danger.Show(r.data.Hook.Says, maxText)
	}
	for _, o := range r.data.Options {
		if o.ID != allow && o.ID != deny && o.ID == line(o.ID) && len(out.Options) < maxOptions {
			out.Options = append(out.Options, Option{o.ID, line(o.Label)})
		}
	}
}

func (v *view) timeline(r *request, row Row) (moments []Moment, mine *Tap) {
	moments = []Moment{{At: row.Asked, What: "asked"}}
	used, end := r.used(), r.closing()
	for _, n := range r.notes {
		switch {
		case !v.knows(n.Entry):
		case n.Type == "attention.routed" && n.By == v.c.Log.Relay().Party(): // trust only the relay: other parties could put any name here
			moments = append(moments, Moment{At: millis(n.At), What: "called", By: n.data.To})
		case n.Type == respond:
			tap := Moment{At: millis(n.At), What: "answer", By: n.By, Option: line(n.data.Answer.Option), Mine: n.By == v.login.Party(), Used: n == used}
			moments = append(moments, tap)
			state := "sent"
			if ack := r.ack(n); ack != nil && v.knows(ack.Entry) {
				state = ack.Type[len("control."):]
				moments = append(moments, Moment{At: millis(ack.At), What: state, By: n.By, Option: tap.Option, Mine: tap.Mine, Why: r.why(ack)})
			}
			if tap.Mine && (mine == nil || !mine.Used) {
				mine = &Tap{At: tap.At, Option: tap.Option, State: state, Used: tap.Used}
			}
		}
	}
	if row.Outcome != nil {
		at := row.Outcome.At
		if end != nil {
			at = millis(end.At)
		}
		moments = append(moments, Moment{At: at, What: string(row.State), By: row.Outcome.By})
	}
	slices.SortStableFunc(moments, func(a, b Moment) int { return cmp.Compare(a.At, b.At) })
	return moments, mine
}

// why returns the Moment.Why of an acknowledgement.
func (r *request) why(ack *note) string {
	switch end := r.closing(); {
	case ack.Type != "control.rejected":
		return ""
	case end != nil && end.Type == "attention.answered" && end.Stored < ack.Stored:
		return "already answered"
	}
	return knownReason(ack.data.Reason)
}
