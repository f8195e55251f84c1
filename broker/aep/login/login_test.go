package login_test

import (
	"context"
	"errors"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/aep/login"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

var permissions = jwt.Permissions{
	Pub: jwt.Permission{Allow: []string{"ev.a.>", "one.*"}, Deny: []string{"ev.*.control.>"}},
	Sub: jwt.Permission{Allow: []string{"ev.>", "work.* queue", "_INBOX.>"}, Deny: []string{"ev.secret.*", "ev.jobs queue"}},
}

// site returns Logins that admit every token that decide accepts. decide may also block. The party is the token up to its first slash.
// The anonymous login is that of the token "anonymous".
func site(t *testing.T, limits login.Limits, decide func(ctx context.Context, token string) error) *login.Logins {
	server := natstest.Start(t)
	bearer := func(token string) login.Decide {
		return func(ctx context.Context, userKey string) (login.Grant, error) {
			party, _, _ := strings.Cut(token, "/")
			return login.Grant{Name: token, Party: party, Permissions: permissions, Sign: func(context.Context) (string, time.Time, error) {
				claims := jwt.NewUserClaims(userKey)
				claims.Permissions = permissions
				signed, err := claims.Encode(server.Account.Key)
				return signed, time.Now().Add(time.Hour), err
			}}, decide(ctx, token)
		}
	}
	logins := login.New(login.Config{Limits: limits, Bearer: bearer, Anonymous: bearer("anonymous"),
		Dial: func(_ context.Context, options ...nats.Option) (*nats.Conn, error) {
			return natstest.Dial(server.ClientURL(), options...)
		}})
	t.Cleanup(logins.Close)
	return logins
}

func admitAll(context.Context, string) error { return nil }

func get(t *testing.T, logins *login.Logins, token string) *login.Login {
	t.Helper()
	l, err := logins.Get(t.Context(), token)
	natstest.OK(t, err)
	return l
}

func wantUndecided(t *testing.T, logins *login.Logins, token string) {
	t.Helper()
	if _, err := logins.Get(t.Context(), token); err == nil || errors.Is(err, login.ErrRefused) {
		t.Errorf("%s: got %v, want it undecided", token, err)
	}
}

func TestMayIsWhatTheBrokerDoes(t *testing.T) {
	l := get(t, site(t, login.Limits{}, admitAll), "a")
	allowed := func(do func()) bool {
		before := l.Conn().LastError()
		do()
		natstest.OK(t, l.Conn().FlushTimeout(time.Minute))
		return l.Conn().LastError() == before
	}
	yes := 0
	for _, subject := range strings.Fields("ev ev.a ev.a.x ev.a.control.cancel ev.b.x ev.secret.x ev.secret.x.y ev.jobs one.x one.x.y work.x") {
		want := [2]bool{allowed(func() { _ = l.Conn().Publish(subject, nil) }), allowed(func() { _, _ = l.Conn().SubscribeSync(subject) })}
		if got := [2]bool{l.MayPublish(subject), l.MaySubscribe(subject)}; got != want {
			t.Errorf("%s: publish and subscribe: got %v, want %v", subject, got, want)
		} else if got[0] {
			yes++
		}
	}
	if yes != 2 {
		t.Errorf("%d subjects may be published, want 2", yes)
	}
	if n := testing.AllocsPerRun(1000, func() { _, _ = l.MayPublish("ev.a.control.x"), l.MaySubscribe("ev.a.x") }); n > 0 {
		t.Errorf("got %v allocations", n)
	}
}

func TestRequestsShareOneLogin(t *testing.T) {
	var decided atomic.Int64
	logins := site(t, login.Limits{}, func(context.Context, string) error { decided.Add(1); return nil })
	var group sync.WaitGroup
	for range 50 {
		group.Go(func() {
			if _, err := logins.Get(t.Context(), "a"); err != nil {
				t.Error(err)
			}
		})
	}
	group.Wait()
	if _, err := logins.Get(t.Context(), strings.Repeat("a", login.MaxToken+1)); !errors.Is(err, login.ErrRefused) || decided.Load() != 1 {
		t.Errorf("got %v for a long token and %d decisions in all, want a refusal and 1", err, decided.Load())
	}
}

func TestOnlyUnusedLoginsMakeRoom(t *testing.T) {
	logins := site(t, login.Limits{Max: 2}, admitAll)
	a, b := get(t, logins, "a"), get(t, logins, "b")
	wantUndecided(t, logins, "c")
	b.Release()
	get(t, logins, "c")
	if a.Context().Err() != nil || b.Context().Err() == nil {
		t.Errorf("the used login: %v; the unused one: %v", a.Context().Err(), b.Context().Err())
	}
}

func TestUnusedLoginIsClosed(t *testing.T) {
	logins := site(t, login.Limits{Linger: 100 * time.Millisecond}, admitAll)
	used, unused := get(t, logins, "a"), get(t, logins, "b")
	unused.Release()
	natstest.Await(t, func() string { return map[bool]string{false: "the close"}[unused.Conn().IsClosed()] })
	if used.Context().Err() != nil || logins.Len() != 1 {
		t.Errorf("the used login: %v; %d logins", used.Context().Err(), logins.Len())
	}
}

func TestAdmissionsAreBounded(t *testing.T) {
	entered, leave := make(chan string, 2), make(chan struct{})
	logins := site(t, login.Limits{Admissions: 1, Timeout: 50 * time.Millisecond}, func(_ context.Context, token string) error {
		entered <- token
		<-leave
		return login.ErrRefused
	})
	var group sync.WaitGroup
	group.Go(func() { _, _ = logins.Get(t.Context(), "first") })
	<-entered
	wantUndecided(t, logins, "second")
	close(leave)
	if group.Wait(); len(entered) > 0 {
		t.Error("the second was decided beside the first")
	}
}

func TestReviewDuringAdmission(t *testing.T) {
	var logins *login.Logins
	var changed atomic.Bool
	logins = site(t, login.Limits{}, func(context.Context, string) error {
		if changed.Swap(true) {
			return login.ErrRefused
		}
		logins.Review() // simulate a rule change right after the admission
		return nil
	})
	if l, err := logins.Get(t.Context(), "a"); err == nil {
		natstest.Await(t, func() string { return map[bool]string{true: "its end"}[l.Context().Err() == nil] })
	} else if !errors.Is(err, login.ErrRefused) {
		t.Error(err)
	}
}

func TestRefuse(t *testing.T) {
	type answer struct {
		Status             int
		Challenge, ToldWhy bool
	}
	for cause, want := range map[error]answer{login.ErrRefused: {401, true, false}, login.ErrForeign: {Status: 403}, context.Canceled: {Status: 503}} {
		w := httptest.NewRecorder()
		login.Refuse(w, errors.Join(cause, errors.New("rule SECRET")))
		got := answer{w.Code, w.Header().Get("WWW-Authenticate") != "", strings.Contains(w.Body.String(), "SECRET")}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%v: %s", cause, diff)
		}
	}
}
