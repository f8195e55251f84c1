//go:build integration

package fitness

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

var compared = flag.Bool("compared", false, "run TestBesideTheNatsCommand, which takes minutes")

// stockTools runs the nats command on a space, with logins that may do everything.
type stockTools struct {
	*brokenSpace
	program, home, system, user string
}

// addSystemKey gives the system account a signing key. A directory keeps no seed of its own for that account.
func (s *brokenSpace) addSystemKey() {
	s.systemKey = natstest.Must(nkeys.CreateAccount())(s.t)
	claims := s.d.SystemClaims()
	claims.SigningKeys.Add(natstest.Must(s.systemKey.PublicKey())(s.t))
	token := natstest.Must(claims.Encode(natstest.Must(s.d.OperatorSigner())(s.t)))(s.t)
	natstest.OK(s.t, os.WriteFile(filepath.Join(s.dir, "system.jwt"), []byte(token), 0o600))
	s.d = natstest.Must(keydir.Open(s.dir))(s.t)
}

func (s *brokenSpace) stockTools() stockTools {
	account, signer := s.d.System(), natstest.Account{Key: s.systemKey}
	all := jwt.Permission{Allow: jwt.StringList{">"}}
	system := signer.User(s.t, jwt.Permissions{Pub: all, Sub: all}, func(u *jwt.UserClaims) { u.IssuerAccount = account.Public })
	return stockTools{s, natstest.Must(binaries.Nats())(s.t), s.t.TempDir(), system.File(s.t), s.users[0].File(s.t)}
}

func (n stockTools) run(creds, line string) error {
	ctx, cancel := context.WithTimeout(n.t.Context(), 3*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, n.program, append(strings.Fields(line), "--server", n.servers.URL(), "--creds", creds, "--timeout", "3s")...)
	cmd.Dir, cmd.Env = n.home, []string{"HOME=" + n.home, "XDG_CONFIG_HOME=" + n.home}
	return cmd.Run()
}

// audit returns the checks of nats audit that fail or warn.
func (n stockTools) audit() (found []string) {
	if n.run(n.system, "audit gather -o audit.zip --no-progress --no-server-profiles") != nil {
		return []string{"cannot gather"}
	}
	_ = n.run(n.system, "audit analyze audit.zip --save audit.json") // it fails if a check does
	var report struct {
		Checks []struct {
			Check   struct{ Code string }
			Outcome string `json:"outcome_string"`
		}
	}
	natstest.OK(n.t, json.Unmarshal(natstest.Must(os.ReadFile(filepath.Join(n.home, "audit.json")))(n.t), &report))
	for _, c := range report.Checks {
		if c.Outcome == "FAIL" || c.Outcome == "WARN" {
			found = append(found, c.Check.Code)
		}
	}
	return found
}

// check returns the kinds of nats server check that fail or warn. It is told the names of the servers and streams.
func (n stockTools) check() []string {
	var mu sync.Mutex
	var running sync.WaitGroup
	found, turn := map[string]bool{}, make(chan struct{}, 3) // more at once would use up a server's connections
	try := func(creds, kind, flags string) {
		running.Go(func() {
			turn <- struct{}{}
			err := n.run(creds, "server check "+kind+" "+flags)
			<-turn
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				found[kind] = true
			}
		})
	}
	try(n.user, "connection", "")
	try(n.user, "jetstream", "")
	try(n.system, "meta", "--expect 3 --lag-critical 100 --seen-critical 5s")
	for _, p := range n.servers.Processes {
		try(n.system, "server", "--js-required --name "+p.Name())
	}
	for _, config := range n.streams[0] {
		try(n.user, "stream", "--peer-expect 3 --peer-lag-critical 100 --peer-seen-critical 5s --stream "+config.Name)
	}
	running.Wait()
	return sorted.Keys(found)
}

// TestBesideTheNatsCommand prints the table of docs/reference/doctor-compared.md. Nothing that stops a client may be found only by the nats
// command.
func TestBesideTheNatsCommand(t *testing.T) {
	if !*compared {
		t.Skip("give -compared")
	}
	all := append([]harm{noHarm}, serverHarms...)
	rows := make([]string, len(all))
	t.Cleanup(func() { t.Log("\n" + strings.Join(rows, "\n")) })
	for i, h := range all {
		t.Run(h.name, func(t *testing.T) {
			t.Parallel()
			s := startBroken(t, 3, rand.New(rand.NewPCG(*brokenFirst, uint64(i))))
			tools := s.stockTools()
			h.do(s)
			if h.quiet {
				s.grow()
			}
			before := s.useStreams()
			audit, check := tools.audit(), tools.check()
			found := s.doctor()
			code, failed, text := found.code, found.failed(), found.text
			stopped := before != nil && s.useStreams() != nil
			if code == 1 && failed == nil {
				failed = []string{"cannot ask"}
			}
			slices.Sort(failed)
			rows[i] = fmt.Sprintf("| %s | %s | %s | %s | %s |", h.name, map[bool]string{true: "fail", false: "work"}[stopped],
				strings.Join(failed, ", "), strings.Join(audit, ", "), strings.Join(check, ", "))
			if stopped && code == 0 {
				t.Errorf("FIT while the clients fail with %v:\n%s", before, text)
			}
		})
	}
}
