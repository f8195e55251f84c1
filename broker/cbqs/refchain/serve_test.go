package refchain

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

func request(method, path, body string) *http.Request {
	r := httptest.NewRequest(method, "http://127.0.0.1:1"+path, strings.NewReader(body))
	r.RemoteAddr = "127.0.0.1:2"
	r.Header.Set("Content-Type", "application/json")
	return r
}

func TestSubmissions(t *testing.T) {
	good := fmt.Sprintf(`{"caller": %q, "payload": "0x%x"}`, owner, encoded(bump))
	body := func(text string) func(*http.Request) {
		return func(r *http.Request) { r.Body = io.NopCloser(strings.NewReader(text)) }
	}
	for name, c := range map[string]struct {
		edit func(*http.Request)
		want int
	}{
		"good":             {func(*http.Request) {}, 200},
		"by name":          {func(r *http.Request) { r.Host, r.RemoteAddr = "localhost:1", "[::1]:2" }, 200},
		"a page":           {func(r *http.Request) { r.Header.Set("Origin", "http://127.0.0.1:1") }, 403},
		"a rebound name":   {func(r *http.Request) { r.Host = "page.example:1" }, 403},
		"another machine":  {func(r *http.Request) { r.RemoteAddr = "192.0.2.1:2" }, 403},
		"a form":           {func(r *http.Request) { r.Header.Set("Content-Type", "text/plain") }, 415},
		"a link":           {func(r *http.Request) { r.Method = "GET" }, 405},
		"no caller":        {body(strings.Replace(good, "caller", "from", 1)), 400},
		"a byte too many":  {body(strings.Replace(good, `"}`, `00"}`, 1)), 400},
		"a long body":      {body(good + strings.Repeat(" ", maxBodyBytes)), 400},
		"not by the owner": {body(strings.Replace(good, "0xc1", "0xc2", 1)), 409},
	} {
		chain, w, r := start(t, active), httptest.NewRecorder(), request("POST", submitPath, good)
		c.edit(r)
		chain.Handler().ServeHTTP(w, r)
		if bumped := chain.snapshot().Stream.AuthorizationGeneration == 1; w.Code != c.want || bumped != (c.want == 200) {
			t.Errorf("%s: got %d %s and in force = %t, want %d", name, w.Code, w.Body, bumped, c.want)
		}
	}
}

func TestServedSnapshot(t *testing.T) {
	chain := start(t, active)
	for text, want := range map[string]int{id(0).String(): 200, id(0).String()[2:]: 200, id(1).String(): 404, "0x5a": 400} {
		w := httptest.NewRecorder()
		chain.Handler().ServeHTTP(w, request("GET", "/cbqs/snapshot/"+text, ""))
		if same(t, want, w.Code); want == 200 {
			got, err := cbqs.ParseSnapshot(w.Body.Bytes())
			same(t, nil, err)
			same(t, chain.snapshot(), got)
		}
	}
}

func serve(t *testing.T, file string) *Server {
	s, err := Serve(Config{File: file})
	same(t, nil, err)
	t.Cleanup(s.Close)
	return s
}

func TestRestart(t *testing.T) {
	file := filepath.Join(t.TempDir(), "chain.json")
	s := serve(t, file)
	same(t, nil, s.Provide(provider, cbqs.Key{1}, uri))
	remote, err := Dial(t.Context(), s.URL)
	same(t, nil, err)
	same(t, []cbqs.Address{provider}, remote.Providers)
	same(t, true, errors.Is(remote.Submit(t.Context(), Transaction{poor, encoded(create(0))}), ErrRejected))
	same(t, nil, remote.Submit(t.Context(), Transaction{owner, encoded(topUp(MinTopUp))}))
	s.Close()

	again := serve(t, file)
	same(t, nil, again.Provide(provider, cbqs.Key{1}, uri))
	same(t, s.State(), again.State())
	same(t, nil, errors.Join(again.Provide(provider, cbqs.Key{2}, uri), again.Provide(provider, cbqs.Key{2}, "wss://b")))
	p := decoded[cbqs.Provider](t, again.State().Records[providerKey(provider)])
	same(t, []any{cbqs.Key{2}, &cbqs.Key{1}, []string{"wss://b"}}, []any{p.SigningKey, p.PreviousSigningKey, p.Endpoints})
}

func TestAnUnsavedBlockIsUndone(t *testing.T) {
	r := start(t, active)
	before := r.State()
	r.save = func(State) error { return os.ErrPermission }
	r.Advance(1)
	same(t, true, errors.Is(r.Submit(owner, bump).Err, ErrNotSaved) && errors.Is(r.SetParam("cbqs.max_attempts", 3), ErrNotSaved))
	same(t, before, r.State())
}

func TestServeRefuses(t *testing.T) {
	dir := t.TempDir()
	other := filepath.Join(dir, "other.json")
	same(t, nil, os.WriteFile(other, []byte("{}"), 0o600))
	for want, config := range map[string]Config{
		"must be a loopback address": {File: filepath.Join(dir, "chain.json"), Listen: ":0"},
		"does not contain the state": {File: other},
	} {
		if _, err := Serve(config); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestDialFindsOtherChains(t *testing.T) {
	node := httptest.NewServer(http.NotFoundHandler())
	defer node.Close()
	for _, location := range []string{node.URL, "snapshot.json"} {
		_, err := Dial(t.Context(), location)
		same(t, true, errors.Is(err, ErrOtherChain))
	}
}

func TestBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t)
		go r.makeBlocks(t.Context(), time.Second)
		time.Sleep(3500 * time.Millisecond)
		same(t, 3, r.Height())
	})
}
