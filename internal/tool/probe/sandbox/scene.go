package sandbox

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/nats/raw"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/probe"
)

const (
	inboxPrefix = "_PROBE.inbox."
	payload     = "probe"  // the body that the user sends
	original    = "stored" // the body of a stream's first message
)

// noEffect says why an operation did not have the effect that a trial looks for. It does not end the run.
type noEffect string

func (e noEffect) Error() string { return string(e) }

// scene is one trial of one grant. It starts on an empty account and leaves it empty. After a step has failed, the later ones do nothing.
type scene struct {
	*session
	trial   trial
	grant   subject.Grant
	store   *store // nil if the trial needs none
	subject string // the subject that the user publishes or subscribes to
	call    probe.Call
	stored  string // a subject of the store that the grant is about
	landed  string // the stream that a redirected message was stored in
	created []string
	unread  []raw.Msg // messages that the admin received and await has not returned
	err     error
}

// play runs the trial. It returns a noEffect if the trial failed; any other error means that the broker is unusable.
func (s *scene) play() error {
	if err := s.ctx.Err(); err != nil {
		return err
	}
	s.trial.run(s)
	result := s.err
	if result != nil && !errors.As(result, new(noEffect)) {
		return fmt.Errorf("%s: %w", s.subject, result)
	}
	s.err = nil
	s.send(s.admin, "UNSUB target")
	for _, stream := range s.created {
		s.asAdmin(probe.Call{Verb: "STREAM.DELETE", Stream: stream})
	}
	return cmp.Or(s.err, result)
}

func (s *scene) expect(ok bool, otherwise string) {
	if s.err == nil && !ok {
		s.err = noEffect(otherwise)
	}
}

func (s *scene) send(from *raw.Conn, line string) {
	if s.err != nil {
		return
	}
	var reply raw.Reply
	reply, s.err = from.One(line)
	s.unread = append(s.unread, reply.Msgs...)
	s.expect(len(reply.Errs) == 0, strings.Join(reply.Errs, "; "))
}

// await returns the admin's next message on a subject. A consumer delivers a message under its stored subject, so that counts too.
func (s *scene) await(to string) raw.Msg {
	for s.err == nil {
		at := slices.IndexFunc(s.unread, func(m raw.Msg) bool {
			return m.Subject == to || m.SID == "admin" && strings.HasPrefix(m.ReplyTo, subject.Ack)
		})
		if at >= 0 {
			m := s.unread[at]
			s.unread = s.unread[at+1:]
			return m
		}
		var reply raw.Reply
		reply, s.err = s.admin.Await()
		s.unread = reply.Msgs
	}
	return raw.Msg{}
}

// served fails the trial if nothing listens on a subject, to avoid waiting for a timeout.
func (s *scene) served(to string) {
	account, err := s.streams.server.LookupAccount(s.streams.accounts[s.user.Account].public)
	s.expect(err == nil && account.SubscriptionInterest(to), "no responders")
}

// answer is a message, with the fields of the API's JSON that trials check.
type answer struct {
	raw.Msg `json:"-"`
	Error   *struct{ Description string }

	Name      string
	Seq       int
	Duplicate bool
	Paused    bool
	Message   struct{ Data []byte }
	State     struct{ Messages int }
	Config    struct{ Description string }
	Pending   int `json:"num_ack_pending"`
}

// request publishes and returns the answer. The admin receives it, so that a user without an inbox can be checked too.
func (s *scene) request(from *raw.Conn, to, body string, headers ...string) answer {
	s.inboxes++
	inbox := inboxPrefix + strconv.Itoa(s.inboxes)
	s.served(to)
	s.send(from, raw.Pub(to, inbox, body, headers...))
	a := answer{Msg: s.await(inbox)}
	_ = json.Unmarshal([]byte(a.Data), &a) // a delivered message is not JSON
	return a
}

// ok fails the trial if the answer is an error.
func (s *scene) ok(a answer) answer {
	if a.Error != nil {
		s.expect(false, a.Error.Description)
	}
	return a
}

func (s *scene) do() answer { return s.ok(s.request(s.conn, s.subject, s.call.Body())) }

// asAdmin makes a request on the admin's connection.
func (s *scene) asAdmin(c probe.Call) answer { return s.request(s.admin, c.Subject(), c.Body()) }

// callAPI sends a request with the given verb as the admin. It uses the same stream and consumer as the user's request.
func (s *scene) callAPI(verb string) answer {
	c := s.call
	c.Verb = verb
	return s.asAdmin(c)
}

func (s *scene) create(st *store, fallback string) {
	s.created = append(s.created, st.name)
	s.ok(s.asAdmin(probe.Call{Verb: "STREAM.CREATE", Stream: st.name, Config: st.configJSON(fallback, nil)}))
}

// stock stores a message as the admin.
func (s *scene) stock(headers ...string) { s.ok(s.request(s.admin, s.stored, original, headers...)) }

// prepare creates what the user's request acts on: the stream with one message, and the consumer unless the request creates it.
func (s *scene) prepare() {
	switch {
	case s.store == nil:
		return
	case s.call.Verb == "STREAM.CREATE":
		s.created = append(s.created, s.store.name)
		return
	}
	s.create(s.store, s.stored)
	s.stock()
	if s.call.OnConsumer() && !strings.HasSuffix(s.call.Verb, ".CREATE") {
		s.ok(s.callAPI("CONSUMER.CREATE"))
	}
}

// eventually polls for what the server does in the background.
func (s *scene) eventually(otherwise string, done func() bool) {
	ctx, cancel := context.WithTimeout(s.ctx, s.streams.Wait)
	defer cancel()
	for s.err == nil && !done() {
		if retry.Sleep(ctx, time.Millisecond) != nil {
			s.err = cmp.Or[error](s.ctx.Err(), noEffect(otherwise))
		}
	}
}
