package hooks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/broker/aep/login"
	"github.com/cotalctl/cotalctl/broker/aep/rules"
	"github.com/cotalctl/cotalctl/wire/aep"
)

const (
	readTimeout = 10 * time.Second
	maxResumes  = 1000
)

// problem is an error with an HTTP status. No agent treats such a response as an approval.
type problem struct {
	status int
	code   string
	error
}

// ServeHTTP stores a hook and answers it. A permission request blocks until it is answered, closed or expired.
func (r *Receiver) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	agent := Agent(path.Base(req.URL.Path))
	switch {
	case !slices.Contains(Agents(), agent) || !strings.HasSuffix(req.URL.Path, "/hooks/"+string(agent)):
		r.refuse(w, problem{http.StatusNotFound, "unknown", errors.New("the path must be /hooks/claude-code, /hooks/codex or /hooks/gemini-cli")})
		return
	case req.Method != http.MethodPost:
		w.Header().Set("Allow", http.MethodPost)
		r.refuse(w, problem{http.StatusMethodNotAllowed, "invalid", errors.New("a hook must be sent with POST")})
		return
	}
	arrived := time.Now()
	l, err := r.config.Logins.Of(req)
	if err != nil {
		login.Refuse(w, err)
		return
	}
	defer l.Release()
	answer, err := r.receive(w, req, adapter{Receiver: r, login: l, agent: agent}, arrived)
	if err != nil {
		r.refuse(w, err)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	_, _ = w.Write(answer) // the agent may be gone
}

func (r *Receiver) receive(w http.ResponseWriter, req *http.Request, a adapter, arrived time.Time) ([]byte, error) {
	o, err := parseOptions(req.URL.Query(), a.agent)
	if err != nil {
		return nil, problem{http.StatusBadRequest, "invalid", err}
	}
	h, giveBack, err := a.readHook(w, req)
	if err != nil {
		return nil, err
	}
	defer giveBack()
	if !r.enter() {
		return nil, errors.New("the receiver is stopping")
	}
	defer r.running.Done()
	a.host = identifier(cmp.Or(o.Host, a.login.Party()))
	a.redactor = aep.Redactor{Secrets: r.config.Secrets, KeepPII: r.config.KeepPII, Homes: o.homes(string(h.Transcript), string(h.Cwd))}

	// Ignore the request's context: an exiting agent disconnects early, and its last hook must still be stored.
	ctx, cancel := context.WithTimeout(a.login.Context(), storeTimeout)
	defer cancel()
	s, err := a.recordHook(ctx, h)
	if err != nil {
		return nil, err
	}
	defer r.sessions.release(s)
	if !h.asks() {
		return nil, nil
	}
	waiter, done, err := a.raiseRequest(s, h, o, arrived.Add(o.Limit-o.margin()))
	if waiter == nil {
		return a.agent.Ask(), err
	}
	defer done()
	giveBack()
	return a.agent.answer(a.await(req.Context(), s, waiter, o)), nil
}

// readHook counts the body against the login's quota until giveBack is called.
func (a adapter) readHook(w http.ResponseWriter, req *http.Request) (h *hook, giveBack func(), err error) {
	errTooLarge := problem{http.StatusRequestEntityTooLarge, "too-large", fmt.Errorf("a hook may have at most %d bytes", MaxBody)}
	size := req.ContentLength
	if size > MaxBody {
		return nil, nil, errTooLarge
	} else if size < 0 {
		size = MaxBody
	}
	const overhead = 32 << 10
	giveBack, ok := a.reading.Hold(a.login.Party(), int(size)+overhead)
	if !ok {
		return nil, nil, errBusy
	}
	// The read deadline is cleared afterwards. Otherwise it would end a waiting request as if the agent had disconnected.
	deadlines := http.NewResponseController(w)
	_ = deadlines.SetReadDeadline(time.Now().Add(readTimeout))
	body, err := io.ReadAll(http.MaxBytesReader(w, req.Body, MaxBody))
	if err == nil {
		_ = deadlines.SetReadDeadline(time.Time{})
		if h, err = parseHook(a.agent, body); err == nil {
			return h, giveBack, nil
		}
	}
	giveBack()
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return nil, nil, errTooLarge
	}
	return nil, nil, problem{http.StatusBadRequest, "invalid", err}
}

// recordHook stores a hook and returns its session, which the caller must release. A session ends only once (AEP-0002 §2),
// but an agent can resume it under the same id. The resumed session is stored as ID.2, the next as ID.3.
func (a adapter) recordHook(ctx context.Context, h *hook) (*session, error) {
	resumes := h.eventName() == "SessionStart" || h.eventName() == "UserPromptSubmit" || h.asks()
	name := identifier(h.Session)
	for n := 2; n <= maxResumes; n++ {
		s, next, recorded := a.sessions.use(sessionKey{a.login.Party(), name}), fmt.Sprintf("%s.%d", identifier(h.Session), n), false
		err := a.update(ctx, s, func(w *writer) {
			var resumed uint64
			if !w.ended.IsZero() && !resumes {
				resumed, w.err = a.config.Log.Last(ctx, w.party, next)
			}
			if recorded = w.ended.IsZero() || !resumes && resumed == 0; recorded {
				w.record(h)
			}
		})
		if err == nil && recorded {
			return s, nil
		}
		if a.sessions.release(s); err != nil {
			return nil, err
		}
		name = next
	}
	return nil, problem{http.StatusBadRequest, "invalid", fmt.Errorf("the session was resumed %d times; start a new one", maxResumes)}
}

// raiseRequest stores a permission request. If it returns a waiter, the caller must call done after the wait.
func (a adapter) raiseRequest(s *session, h *hook, o Options, expires time.Time) (_ *waiter, done func(), err error) {
	shown := a.capture(s.name, "attention.requested").show(h, a.config.Rules.List())
	// The broker's time starts here: on a busy machine, redacting a large file can take seconds.
	ctx, cancel := context.WithTimeout(a.login.Context(), storeTimeout)
	defer cancel()
	// These tools of Claude Code ask for more than yes or no, in a dialog of their own.
	if a.login.Anonymous || h.Tool == "AskUserQuestion" || h.Tool == "ExitPlanMode" {
		return nil, nil, a.update(ctx, s, func(w *writer) { w.prompt(h, shown, nil, o) })
	}
	giveBack, ok := a.waiting.Hold(s.party, 1)
	if !ok {
		return nil, nil, errBusy
	}
	unwatch, waiter := a.watch(s), newWaiter(shown, expires)
	done = func() {
		waiter.leave(whyLost)
		unwatch()
		giveBack()
	}
	if waiter.denyOnly == "" && shown.hides == "" && !shown.widens && !shown.mayWiden {
		asked := rules.Request{Owner: s.party, Session: s.name, Host: a.host, Cwd: shown.cwd, CwdDigest: shown.cwdDigest,
			Command: shown.prompt, CommandDigest: shown.commandDigest, Shell: shown.shell, Whole: true}
		if rule, ok := a.config.Rules.Match(ctx, asked); ok {
			waiter.rule = &rule
		}
	}
	// Storing the request wakes the watcher, which applies the rule.
	if err := a.update(ctx, s, func(w *writer) { w.prompt(h, shown, waiter, o) }); err != nil {
		done()
		return nil, nil, err
	}
	return waiter, done, nil
}

func (r *Receiver) refuse(w http.ResponseWriter, err error) {
	p, known := errors.AsType[problem](err)
	refusal, refused := errors.AsType[*eventlog.Refusal](err)
	switch {
	case known:
	case errors.Is(err, errBusy):
		p = problem{http.StatusTooManyRequests, "busy", err}
	case errors.Is(err, eventlog.ErrForbidden) || errors.Is(err, eventlog.ErrForeignSource):
		p = problem{http.StatusForbidden, "forbidden", err}
	case refused:
		p = problem{http.StatusBadRequest, "invalid", refusal}
	default:
		r.config.Logger.Warn("a hook was not stored", "error", err)
		p = problem{http.StatusServiceUnavailable, "unavailable", errors.New("the hook cannot be stored now")}
	}
	login.WriteError(w, p.status, p.code, p.Error())
}
