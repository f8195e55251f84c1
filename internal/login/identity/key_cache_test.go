package identity_test

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"regexp"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/login/identity"
)

// patient has such long timers that none fires during a test. A login that waits by mistake therefore hangs the test.
var patient = identity.Options{Refresh: time.Hour, Cooldown: time.Hour, Timeout: time.Hour, MaxWait: time.Hour}

func TestRotationAndUnknownKeys(t *testing.T) {
	p := newProvider(t, serves("old"))
	v := start(t, patient, issuerAt(p.URL))
	v.Wait(t.Context())
	equal(t, "before", outcome(t, v, p.token("old")), admitted)
	p.answer(serves("new"))
	var logins sync.WaitGroup
	for n := range 100 {
		logins.Go(func() {
			equal(t, "new key", outcome(t, v, p.token("new")), admitted)
			equal(t, "unknown key", outcome(t, v, p.token(fmt.Sprint(n))), identity.UnknownKey)
		})
	}
	logins.Wait()
	equal(t, "old key", outcome(t, v, p.token("old")), identity.UnknownKey)
	equal(t, "fetches", p.fetches.Load(), 2)
}

func TestBackgroundRefresh(t *testing.T) {
	for name, tt := range map[string]struct {
		then   http.HandlerFunc
		maxAge time.Duration
		want   string
	}{
		"key removed":      {serves("b"), 0, identity.UnknownKey},
		"all keys removed": {body(keySet()), 0, identity.KeysUnavailable},
		"away":             {away, 0, admitted},
		"error page":       {body([]byte(`{"error": "busy"}`)), 0, admitted},
		"away too long":    {away, 50 * time.Millisecond, identity.KeysUnavailable},
	} {
		t.Run(name, func(t *testing.T) {
			p := newProvider(t, serves("a"))
			v := start(t, identity.Options{Refresh: time.Millisecond, Cooldown: time.Millisecond, MaxAge: tt.maxAge}, issuerAt(p.URL))
			eventually(t, "control", func() bool { return outcome(t, v, p.token("a")) == admitted })
			p.answer(tt.then)
			before := p.fetches.Load()
			eventually(t, "a whole fetch without a login", func() bool { return p.fetches.Load() >= before+2 })
			eventually(t, tt.want, func() bool { return outcome(t, v, p.token("a")) == tt.want })
		})
	}
}

func TestIssuerAwayAtStart(t *testing.T) {
	p, results, options := newProvider(t, away), make(chan error, 100), patient
	options.OnFetch = func(_ string, err error) { results <- err }
	v := start(t, options, issuerAt(p.URL))
	failsWith(t, <-results, "status 503")
	failsWith(t, v.Ready(), "status 503")
	retrying, resume := make(chan struct{}), make(chan struct{})
	p.answer(func(w http.ResponseWriter, r *http.Request) { close(retrying); <-resume; serves("a")(w, r) })
	<-retrying
	equal(t, "during a retry", outcome(t, v, p.token("a")), identity.KeysUnavailable)
	close(resume)
	eventually(t, "ready", func() bool { return v.Ready() == nil })
	equal(t, "afterwards", outcome(t, v, p.token("a")), admitted)
}

func TestIssuerHangs(t *testing.T) {
	stuck, healthy := newProvider(t, hangs), newProvider(t, serves("a"))
	v := start(t, patient, issuerAt(stuck.URL), issuerAt(healthy.URL))
	equal(t, "the other issuer", outcome(t, v, healthy.token("a")), admitted)
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Millisecond)
	defer cancel()
	id, err := v.Verify(ctx, identity.Presented{Token: stuck.token("a")}, now)
	equal(t, "at the end of the context", reason(t, id, err), identity.KeysUnavailable)
	failsWith(t, v.Ready(), "has not answered")

	v = start(t, identity.Options{Timeout: time.Hour, MaxWait: 100 * time.Millisecond}, issuerAt(stuck.URL))
	began := time.Now()
	for range 100 {
		equal(t, "without a deadline", outcome(t, v, stuck.token("a")), identity.KeysUnavailable)
	}
	if took := time.Since(began); took > 9*time.Second {
		t.Errorf("the logins took %s: they must share one wait", took)
	}

	v = start(t, identity.Options{Timeout: time.Millisecond}, issuerAt(stuck.URL))
	v.Wait(t.Context())
	failsWith(t, v.Ready(), "deadline exceeded")
}

// A key is unknown only if the issuer has just said so. Its holder would otherwise give up a token that is valid.
func TestSlowIssuerAfterRotation(t *testing.T) {
	for _, tt := range []struct {
		name             string
		keys             http.HandlerFunc
		maxWait, timeout time.Duration
		want             string
	}{
		{"it has the key", serves("new"), time.Hour, time.Hour, admitted},
		{"it lacks the key", serves("old"), time.Hour, time.Hour, identity.UnknownKey},
		{"it outlasts the shared wait", hangs, 200 * time.Millisecond, time.Hour, identity.KeysUnavailable},
		{"it outlasts the login", hangs, time.Hour, time.Millisecond, identity.KeysUnavailable},
	} {
		t.Run(tt.name, func(t *testing.T) {
			p := newProvider(t, serves("old"))
			options := patient
			options.MaxWait = tt.maxWait
			v := start(t, options, issuerAt(p.URL))
			eventually(t, "the first keys", func() bool { return v.Ready() == nil })
			p.answer(tt.keys)
			ctx, cancel := context.WithTimeout(t.Context(), tt.timeout)
			defer cancel()
			id, err := v.Verify(ctx, identity.Presented{Token: p.token("new")}, now)
			equal(t, "the new key", reason(t, id, err), tt.want)
			if tt.want != admitted {
				equal(t, "the old key", outcome(t, v, p.token("old")), admitted)
			}
		})
	}
}

func TestReload(t *testing.T) {
	p, moved := newProvider(t, serves("a")), newProvider(t, serves("b"))
	issuer := issuerAt(p.URL)
	first := start(t, patient, issuer)
	first.Wait(t.Context())
	_, err := first.Reload([]identity.Issuer{issuer, {Name: "broken"}})
	failsWith(t, err, "issuer broken")
	second := must.Get(first.Reload([]identity.Issuer{bearers("secret"), issuer}))
	defer second.Close()
	first.Close()
	first.Close()
	equal(t, "late login at the closed verifier", outcome(t, first, p.token("a")), admitted)
	equal(t, "unchanged issuer", outcome(t, second, p.token("a")), admitted)
	equal(t, "fetches", p.fetches.Load(), 1)
	p.answer(serves("c"))
	equal(t, "rotation after the reload", outcome(t, second, p.token("c")), admitted)

	issuer.KeysURL = moved.URL
	third := must.Get(second.Reload([]identity.Issuer{issuer}))
	defer third.Close()
	equal(t, "key of the old source", outcome(t, third, p.token("c")), identity.UnknownKey)
	equal(t, "key of the new source", outcome(t, third, p.token("b")), admitted)
	equal(t, "removed bearer", outcome(t, third, "secret"), identity.MalformedToken)
}

func TestCloseLeavesNoGoroutine(t *testing.T) {
	ours := regexp.MustCompile(`identity\.\(\*keyCache\)|http\.\(\*(persistConn|Transport)\)`)
	running := func() bool {
		stacks := make([]byte, 1<<20)
		return ours.Match(stacks[:runtime.Stack(stacks, true)])
	}
	stuck, healthy, silent := newProvider(t, hangs), newProvider(t, serves("a")), must.Get(net.Listen("tcp", "127.0.0.1:0"))
	defer silent.Close()
	issuers := []identity.Issuer{issuerAt(stuck.URL), issuerAt(healthy.URL), issuerAt("https://" + silent.Addr().String())}
	v := start(t, patient, issuers...)
	defer must.Get(silent.Accept()).Close() // a TLS handshake that never ends
	eventually(t, "fetches", func() bool { return stuck.fetches.Load() == 1 && v.Status()[1].Keys == 1 })
	must.Get(v.Reload(issuers)).Close()
	equal(t, "running before Close", running(), true)
	v.Close()
	eventually(t, "no goroutine", func() bool { return !running() })
}
