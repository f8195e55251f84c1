package inbox

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/cotalctl/cotalctl/broker/aep/hooks"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/wire/aep"
)

var tapID = lazy.Regexp(`^[\w-]{8,64}$`)

// limits has the reason for each value of Request.Limit.
var limits = map[string]string{
	"look":       "Your login may look, not answer.",
	"terminal":   "Answer this at the agent's terminal.",
	"hidden":     "Your login may not see the command. It can only deny.",
	"uncaptured": "The request was stored without its text. It can only be denied here.",
	"marks":      "The text has control or direction marks, so it may not be what it looks like. It can only be denied here.",
	"labels":     "The text has too many invisible or look-alike characters to show. It can only be denied here.",
	"shortened":  "The request is too long to show whole. It can only be denied here.",
	"redacted":   "A part that looks like a secret was redacted, and it may hide code. The request can only be denied here.",
	"encoding":   "The request is not valid UTF-8, or is nested too deeply to show. It can only be denied here.",
	"incomplete": "The request was not stored whole. It can only be denied here.",
}

// command builds a command from the login. Its source and id are derived from tap, the id that the page chose, so a resend at any instance
// is the same command (AEP-0004 §2). Other parties cannot guess the source and bind it first.
func (v *view) command(tap string, e aep.Event, data any) (*aep.Event, error) {
	if !tapID().MatchString(tap) {
		return nil, &Problem{"invalid", "The id must be 8 to 64 letters, digits, _ or -."}
	}
	e.Agent, e.Source = "cotalctl-inbox", "aep://inbox/agent/cotalctl-inbox/tap/"+digest(v.login.Party(), tap)
	e.ID = digest(e.Source, e.Type, e.Session, e.Subject, e.ID)
	e.Time, e.Capture, e.Data = v.now.UTC().Format(time.RFC3339Nano), aep.Redacted, encode(data)
	return aep.New(e)
}

// refuse returns why the login may not give this answer, or nil. Any answer other than a denial may let the agent continue, so it gets the
// same checks as an approval.
func (v *view) refuse(r *request, a Answer) error {
	switch limit := v.limit(r); {
	case limit == "look" || limit == "terminal" || limit != "" && a.Option != deny:
		return &Problem{limit, limits[limit]}
	case len(a.Text) > maxText:
		return &Problem{"invalid", "The text has more than 2,000 bytes."}
	case a.Option == "" && (a.Text == "" || len(r.data.Options) > 0), a.Option != "" && !r.offers(a.Option):
		return &Problem{"invalid", "The answer must be one of the request's options, or a text if it has none."}
	case a.Option == deny:
		return nil
	case a.Seen != r.seen():
		return errChanged
	case v.dangerous(r) && !a.Ticked:
		return &Problem{"tick", "This is dangerous: tick the sentence first."}
	}
	return nil
}

// reply returns the command that answers a request. It returns nil if the same command has already closed the request.
func (v *view) reply(r *request, a Answer) (*aep.Event, error) {
	if err := v.refuse(r, a); err != nil {
		return nil, err
	}
	e := aep.Event{Type: respond, ID: r.key() + "/" + a.Option, Session: r.Session, Subject: r.ID, Cause: r.ID}
	if v.shows(r) { // the digest would let a login check its guess of a command that it may not see
		e.Extensions = map[string]any{hooks.ExtSeen: r.seen()}
	}
	var data struct {
		Answer struct {
			Option string `json:"option,omitempty"`
			Text   string `json:"text,omitempty"`
		} `json:"answer"`
	}
	data.Answer.Option, data.Answer.Text = a.Option, v.c.Redactor.Text(a.Text)
	command, err := v.command(a.ID, e, data)
	if err != nil || r.waits(v.now) && v.now.Before(r.deadline()) {
		return command, err
	}
	if tap := r.used(); tap != nil && tap.ID == command.ID && tap.By == v.login.Party() {
		return nil, nil
	}
	return nil, errClosed
}

func (v *view) send(ctx context.Context, command *aep.Event, owner string) error {
	if command == nil {
		return nil
	}
	return v.c.Router.Send(ctx, v.login, command, owner)
}

func (v *view) answer(ctx context.Context, r *request, a Answer) error {
	command, err := v.reply(r, a)
	if err != nil {
		return err
	}
	return v.send(ctx, command, r.Owner)
}

// answerGroup sends the answers concurrently, so that an unreachable agent does not delay the others.
func (v *view) answerGroup(ctx context.Context, g GroupAnswer) (GroupSent, error) {
	if len(g.Members) == 0 || len(g.Members) > maxRows || g.Option != allow && g.Option != deny {
		return GroupSent{}, &Problem{"invalid", "A group's answer is allow or deny, for 1 to 200 requests."}
	}
	var sending errgroup.Group
	sending.SetLimit(16)
	errs := make([]error, len(g.Members))
	for i, m := range g.Members {
		r, err := v.lookup(m.Key)
		if errs[i] = err; err != nil {
			continue
		}
		if g.Option == allow && v.limit(r) == "" && r.verdict().Alone != "" {
			errs[i] = &Problem{"alone", r.verdict().Alone + ": open it alone."}
			continue
		}
		var command *aep.Event
		if command, errs[i] = v.reply(r, Answer{ID: g.ID, Option: g.Option, Seen: m.Seen}); errs[i] == nil {
			sending.Go(func() error {
				errs[i] = v.send(ctx, command, r.Owner)
				return nil
			})
		}
	}
	_ = sending.Wait()
	sent := GroupSent{Refused: map[string]Problem{}}
	for i, err := range errs {
		if err != nil {
			sent.Refused[g.Members[i].Key] = *v.problem(err)
		} else {
			sent.Sent++
		}
	}
	return sent, nil
}
