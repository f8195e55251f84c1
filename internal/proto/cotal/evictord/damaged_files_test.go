//go:build integration

package evictord_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/testspace"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/evictord"
)

func TestDamagedCredentialsLeaveTheSessionUp(t *testing.T) {
	s := testspace.New(t, testspace.Options{Name: "main", Contract: "cotal-v0.5"})
	own := natstest.Must(s.Resident.Sign(t.Context(),
		servicehandle.Duty{Profile: "evictor", Values: map[string]any{"instance": strings.Repeat("a", 26), "epoch": "0"}}))(t)
	good := map[string][]byte{
		"evictor":  natstest.Must(own.Creds())(t),
		"observer": natstest.Must(os.ReadFile(filepath.Join(s.Dir, "creds", "membership-observer.creds")))(t),
		"kicker":   natstest.Must(os.ReadFile(filepath.Join(s.Dir, "creds", "connection-evictor.creds")))(t),
	}
	type outcome struct{ Said, Ready bool }
	for name, damage := range map[string]func(string) error{
		"empty":     func(path string) error { return os.Truncate(path, 0) },
		"cut short": func(path string) error { return os.Truncate(path, 300) },
		"removed":   os.Remove,
	} {
		for file := range good {
			t.Run(file+" "+name, func(t *testing.T) {
				dir, log, reload := t.TempDir(), new(natstest.Log), make(chan os.Signal)
				for file, text := range good {
					natstest.OK(t, os.WriteFile(filepath.Join(dir, file), text, 0o600))
				}
				p := natstest.Must(evictord.New(evictord.Config{Dir: s.Dir, Creds: filepath.Join(dir, "evictor"),
					Observer: filepath.Join(dir, "observer"), Kicker: filepath.Join(dir, "kicker"), Accounts: accountsOf(t, s),
					Timeout: time.Minute, Reload: reload, Log: slog.New(slog.NewTextHandler(log, nil))}))(t)
				var running sync.WaitGroup
				running.Go(func() {
					if err := p.Run(t.Context(), s.URL); err != nil {
						t.Error(err)
					}
				})
				t.Cleanup(running.Wait)
				reloaded := func() outcome {
					for range 2 { // the second is taken when the first is done
						select {
						case reload <- syscall.SIGHUP:
						case <-time.After(testspace.Patience):
							t.Fatalf("the evictor does not run:\n%s", log)
						}
					}
					return outcome{strings.Contains(log.String(), "credentials not renewed"), p.Ready()}
				}
				before := reloaded()
				natstest.OK(t, damage(filepath.Join(dir, file)))
				if diff := cmp.Diff([]outcome{{false, true}, {true, true}}, []outcome{before, reloaded()}); diff != "" {
					t.Errorf("before and after (-want +got):\n%s%s", diff, log)
				}
			})
		}
	}
}

func accountsOf(t *testing.T, s *testspace.Space) (keys []string) {
	for _, id := range natstest.Must(s.Resident.Dir.AccountIDs("main"))(t) {
		keys = append(keys, natstest.Must(s.Resident.Dir.Account("main", id))(t).Public)
	}
	return keys
}
