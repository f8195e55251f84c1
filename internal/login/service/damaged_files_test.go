package service

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/login/identity/local"
)

var damages = map[string]func(path string) error{
	"empty":     func(path string) error { return os.Truncate(path, 0) },
	"cut short": func(path string) error { return os.Truncate(path, must.Get(os.Stat(path)).Size()/2) },
	"removed":   os.Remove,
}

// logged returns what has been logged since the log was last read.
func (r *rig) logged() string {
	var text strings.Builder
	for len(r.lines) > 0 {
		text.WriteString(<-r.lines)
	}
	return text.String()
}

func (r *rig) admitsToken(token string) bool {
	conn, err := r.site.Login(r.server.ClientURL(), token)
	conn.Close()
	return err == nil
}

func TestDamagedFilesLeaveTheLastGoodOnesInForce(t *testing.T) {
	type outcome struct{ Said, Member, Stranger bool }
	bothModes(t, rowsPolicy, rowsLogins, func(t *testing.T, r *rig) {
		ca := string(must.Get(local.NewLastingCA("test", time.Now(), time.Hour)).PEM)
		r.save("jwks.json", string(r.issuer.KeySet()))
		r.save("ca.pem", ca)
		r.save("clients.pem", ca)
		issuers := `audience: nats, jwks_file: jwks.json}, devices: {certificate: clients.pem},` +
			` other: {oidc: "%[1]s/other", audience: nats, ca_file: ca.pem}}`
		r.save("logins.yaml", fmt.Sprintf(strings.Replace(rowsLogins, "audience: nats}}", issuers, 1), r.issuer.URL))
		must.Get(0, r.rules.Reload())
		member, stranger := r.token("Alice"), r.token("bob")
		reader := func() error { return r.refreshReader(t.Context()) }
		for _, c := range []struct {
			file, says string
			read       func() error
		}{
			{"logins.yaml", "reload failed", r.rules.Reload},
			{"shop.yaml", "reload failed", r.rules.Reload},
			{"jwks.json", "reload failed", r.rules.Reload},
			{"ca.pem", "reload failed", r.rules.Reload},
			{"clients.pem", "reload failed", r.rules.Reload},
			{"reader", "reader failed", reader},
		} {
			path := filepath.Join(r.dir, c.file)
			good := string(must.Get(os.ReadFile(path)))
			for name, damage := range damages {
				must.Get(0, damage(path))
				_ = c.read() // the log has the error
				got := outcome{strings.Contains(r.logged(), c.says), r.admitsToken(member), r.admitsToken(stranger)}
				if diff := cmp.Diff(outcome{Said: true, Member: true}, got); diff != "" {
					t.Errorf("%s %s (-want +got):\n%s", c.file, name, diff)
				}
				r.save(c.file, good)
				if err := c.read(); err != nil {
					t.Errorf("%s restored after it was %s: %v", c.file, name, err)
				}
				r.logged()
			}
		}
	})
}

func TestDamagedReaderFailsTheStart(t *testing.T) {
	bothModes(t, rowsPolicy, rowsLogins, func(t *testing.T, r *rig) {
		must.Get(0, r.stop())
		for name, damage := range damages {
			r.save("reader", string(r.readers[0]))
			must.Get(0, damage(filepath.Join(r.dir, "reader")))
			s := must.Get(New(r.config))
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			if err := s.Run(ctx, r.server.ClientURL(), nil); !strings.Contains(fmt.Sprint(err), "the reader's credential") {
				t.Errorf("%s: got %v, want an error about the reader's credential", name, err)
			}
			cancel()
			must.Get(0, s.Drain())
		}
	})
}

func TestDamagedTokenFileLeavesTheFetchedKeys(t *testing.T) {
	t.Parallel()
	const secret = "the-token-of-the-service"
	const text = "logins: shop\ncontract: shop.yaml\nissuers: {%[1]s: {kubernetes: %[2]q, audience: nats, jwks_url: %[3]q, token_file: token}}\n" +
		"rules: [{id: WEB, issuer: %[1]s, profile: web, params: {user: pod}}]\n"
	r, rotated := newRig(t, false, policy, logins), must.Get(local.Start())
	rotated.Close()
	keys := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		if request.Header.Get("Authorization") != "Bearer "+secret {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		_, _ = w.Write(r.issuer.KeySet())
	}))
	defer keys.Close()
	claims := r.issuer.Kubernetes("shop", "web", time.Now(), time.Hour)
	known, unknown := must.Get(r.issuer.Sign(claims)), must.Get(rotated.Sign(claims))
	for name, damage := range damages {
		issuer := strings.ReplaceAll(name, " ", "-") // a new issuer, because a token causes a fetch only once in a while
		r.save("token", secret)
		r.save("logins.yaml", fmt.Sprintf(text, issuer, r.issuer.URL, keys.URL))
		must.Get(0, r.rules.Reload())
		must.Get(0, damage(filepath.Join(r.dir, "token")))
		if r.admitsToken(unknown) {
			t.Errorf("%s: a token of an unknown key was admitted", name)
		}
		for line, deadline := "", time.After(patience); !strings.Contains(line, `"key fetch failed","issuer":"`+issuer); {
			select {
			case line = <-r.lines:
			case <-deadline:
				t.Fatalf("%s: the failed fetch was not logged", name)
			}
		}
		if !r.admitsToken(known) {
			t.Errorf("%s: a token of a fetched key was refused", name)
		}
	}
}

// Without its last lines, the rule is still valid and admits a stranger. Reload stands for the signal that confirms it.
func TestLoginsFileCutInsideARule(t *testing.T) {
	t.Parallel()
	r := newRig(t, false, rowsPolicy, rowsLogins)
	whole, stranger := fmt.Sprintf(rowsLogins, r.issuer.URL), r.token("bob")
	ticks := make(chan time.Time)
	go r.rules.Watch(t.Context(), nil, ticks)
	saved := func(text string) string {
		r.save("logins.yaml", text)
		for range 3 { // the second tick reloads, and the third waits for that
			ticks <- time.Time{}
		}
		return r.logged()
	}
	const last = "- {id: LAST, issuer: staff, refuse: true}\n"
	saved(whole + last)
	if log := saved(whole); !strings.Contains(log, `"reloaded"`) {
		t.Errorf("without its last rule: got the log %s, want a reload", log)
	}
	const listed = "- id: LAST\n  issuer: staff\n  refuse: true\n  when:\n    sub:\n      in:\n      - ann\n"
	saved(whole + listed + "      - repo:bob\n")
	if log := saved(whole + listed); !strings.Contains(log, `"reloaded"`) {
		t.Errorf("without the last item of a list: got the log %s, want a reload", log)
	}
	saved(whole)
	cut, _, _ := strings.Cut(whole, "  must:")
	if log := saved(cut); !strings.Contains(log, "seems to be truncated inside rule WEB") || r.admitsToken(stranger) {
		t.Errorf("cut short: got the log %s, want a failed reload and the stranger refused", log)
	}
	if must.Get(0, r.rules.Reload()); !r.admitsToken(stranger) {
		t.Error("the confirmed change is not in force")
	}
}
