//go:build bench && unix

package bench

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/callout"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/timing"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/identity/local"
	"github.com/cotalctl/cotalctl/internal/login/loader"
	"github.com/cotalctl/cotalctl/internal/login/service"
)

const readyLine = `"msg":"ready"`

// shopHerd has nats.go clients that never give up. Each is another user with an RS256 token.
func shopHerd(b *testing.B, answerer func(s shell, url string) *exec.Cmd, options ...nats.Option) *herd {
	s := shell(b.TempDir())
	issuer := must.Get(local.Start())
	b.Cleanup(issuer.Close)
	write(s.path("shop.yaml"), calloutPolicy)
	write(s.path("logins.yaml"), fmt.Sprintf(calloutLogins+"contract: shop.yaml\n", "shop", issuer.URL, "web", `{user: "{preferred_username}"}`))
	output(b, s.command("apply shop.yaml --yes --offline"))
	output(b, s.command("callout provision logins.yaml --yes"))
	server := s.stockServer(b)
	url := server.URL()
	sentinel := nats.UserCredentials(s.path("callout/sentinel.creds"))
	cmd := answerer(s, url)
	startUntil(b, cmd, readyLine)
	return &herd{server: server, servicePID: cmd.Process.Pid, dial: func(n int, more ...nats.Option) (func(), error) {
		user := fmt.Sprintf("user%06d", n)
		token := must.Get(issuer.Sign(issuer.Keycloak(user, []string{"customer"}, time.Now(), time.Hour)))
		own := []nats.Option{sentinel, nats.Token(token), nats.CustomInboxPrefix("_INBOX_web." + user), nats.IgnoreAuthErrorAbort(), nats.MaxReconnects(-1)}
		nc, err := nats.Connect(url, slices.Concat(own, options, more)...)
		return nc.Close, err
	}}
}

// agentHerd has Cotal agents that exchange a secret for a login token, and log in through the plane's callout.
func agentHerd(b *testing.B) *herd {
	s := shell(b.TempDir())
	output(b, s.command("provision space main"))
	server := s.stockServer(b)
	url := server.URL()
	output(b, s.command("provision space main --server", url))
	startUntil(b, s.command("plane evictor --server", url), readyLine)
	cmd := s.command("plane serve --exchange", fmt.Sprint("127.0.0.1:", natstest.FreePorts(b, 1)[0]), "--server", url)
	plane := startUntil(b, cmd, `(?m)^http://\S+`)
	return &herd{server: server, servicePID: cmd.Process.Pid, dial: func(n int, more ...nats.Option) (func(), error) {
		name := fmt.Sprint("agent", n)
		out, err := s.command("principal activate --channel team.backend", name, "--secret-out", name+".secret").CombinedOutput()
		if err != nil {
			return nil, fmt.Errorf("activate %s: %w\n%s", name, err, out)
		}
		secret := func() (string, error) {
			text, err := os.ReadFile(s.path(name + ".secret"))
			return strings.TrimSpace(string(text)), err
		}
		conn, err := cotal.Connect(url, cotal.Plane(plane), cotal.Login("main", secret), cotal.NATS(more...))
		return conn.Close, err
	}}
}

func (s shell) path(name string) string { return filepath.Join(string(s), name) }

// stockServer serves the shell's space directory, on a port that a restart does not change.
func (s shell) stockServer(b *testing.B) *natstest.Process {
	listen := fmt.Sprint("127.0.0.1:", natstest.FreePorts(b, 1)[0])
	write(s.path("nats.conf"), string(output(b, s.command("broker config --listen", listen, "--dir", s.path(".cotal")))))
	return natstest.StartStock(b, s.path("nats.conf"))
}

// startUntil starts a service that logs to a file, and waits for the first match of the pattern there.
func startUntil(b *testing.B, cmd *exec.Cmd, pattern string) (match string) {
	log := must.Get(os.CreateTemp(cmd.Dir, "*.log"))
	defer log.Close()
	cmd.Stdout, cmd.Stderr = log, log
	start(b, cmd)
	natstest.Await(b, func() string {
		text := string(must.Get(os.ReadFile(log.Name())))
		if match = regexp.MustCompile(pattern).FindString(text); match == "" {
			return pattern + " in " + text
		}
		return ""
	})
	return match
}

func serveCommand(s shell, url string) *exec.Cmd {
	return s.command("callout serve logins.yaml --server", url)
}

func constantCommand(s shell, url string) *exec.Cmd {
	cmd := child("constant", constantJob{URL: url})
	cmd.Dir = string(s)
	return cmd
}

// constantJob answers logins with the constant handler until SIGTERM. It runs in the folder of shopHerd.
type constantJob struct{ URL string }

func (j constantJob) run() timing.Figures {
	const wait = 250 * time.Millisecond // the longest pause of the service
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	web, _ := loginCases()
	keys := must.Get(calloutkeys.Read("callout/keys.json"))
	log := slog.New(slog.NewJSONHandler(os.Stderr, nil))
	rules := must.Get(loader.Parse("logins.yaml", must.Get(os.ReadFile("logins.yaml")), loader.Options{Loaded: web.contract, Space: web.space}))
	config := must.Get(service.New(service.Config{Keys: keys, Load: func() (*login.Rules, error) { return rules, nil }, Log: log})).Callout()
	config.Observe, config.Handler = nil, constantHandler(keys, rules)
	nc := must.Get(nats.Connect(j.URL, keys.Login(), nats.MaxReconnects(-1), nats.IgnoreAuthErrorAbort(), nats.ReconnectWait(wait),
		nats.ReconnectJitter(wait/2, wait/2), nats.ReconnectBufSize(-1)))
	defer nc.Close()
	must.Get(callout.Start(nc, config))
	log.Info("ready")
	<-ctx.Done()
	return nil
}
