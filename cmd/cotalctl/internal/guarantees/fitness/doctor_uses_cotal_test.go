//go:build integration

package fitness

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/spaceservers"
)

// mintedAgent is a Cotal space without a plane, and the credential of an agent that has not been provisioned.
type mintedAgent struct {
	*natstest.Servers
	t          *testing.T
	d          *keydir.Dir
	dir, creds string
	setting    string // is added to a server's configuration at its start
}

func startMintedAgent(t *testing.T, servers int) *mintedAgent {
	s := &mintedAgent{t: t, dir: filepath.Join(t.TempDir(), "D"), creds: filepath.Join(t.TempDir(), "alice.creds")}
	rig.Command(t, 0, "provision", "space", "main", "--dir", s.dir, "--offline")
	s.d = natstest.Must(keydir.Open(s.dir))(t)
	plan := spaceservers.Plan(t, s.d, servers)
	config := plan.Config
	plan.Config = func(at natstest.Place, store string) string { return config(at, store) + s.setting }
	s.Servers = natstest.StartServers(t, plan)
	rig.Command(t, 0, s.args("provision", "space", "main", "--replicas", "1")...)
	mint := s.args("mint", "agent", "-o", s.creds, "--set", "allowPublish=team.x")
	for _, parameter := range rig.PrincipalSet {
		mint = append(mint, "--set", parameter)
	}
	rig.Command(t, 0, mint...)
	return s
}

func (s *mintedAgent) args(words ...string) []string {
	return append(words, "--dir", s.dir, "--server", s.URL())
}

func (s *mintedAgent) on(server int) *nats.Conn {
	return rig.ConnectWith(s.t, s.Embedded[server].URL(), s.creds)
}

// provisionAsPrinted checks a line of the doctor, and runs the command of its hint.
func (s *mintedAgent) provisionAsPrinted(code int, line string) {
	s.t.Helper()
	out, _ := rig.Command(s.t, code, s.args("doctor")...)
	printed := regexp.MustCompile(line + `(?s:.*?)cotalctl (provision principal .*)`).FindStringSubmatch(out)
	if printed == nil {
		s.t.Fatalf("want %q and a command in:\n%s", line, out)
	}
	rig.Command(s.t, 0, strings.Fields(strings.ReplaceAll(printed[1], "'", ""))...)
}

func TestDoctorChecksAMintedAgent(t *testing.T) {
	t.Parallel()
	s := startMintedAgent(t, 1)
	durable := "dm_local-alice-" + strings.Repeat("a", 26)
	bind := func(ctx context.Context, js jetstream.JetStream) error {
		_, err := js.Consumer(ctx, "DM_main", durable)
		return err
	}
	wantCall(t, s.on(0), bind, "consumer not found")
	s.provisionAsPrinted(0, "note D070 .*no durables.*alice")
	wantCall(t, s.on(0), bind, "")

	natstest.OK(t, rig.Admin(t, s.d, s.URL(), "main", "").DeleteConsumer("DM_main", durable))
	wantCall(t, s.on(0), bind, "consumer not found")
	s.provisionAsPrinted(3, "FAIL D070 .*alice.*without its durable "+durable)
	wantCall(t, s.on(0), bind, "")

	for _, tt := range []struct {
		tokens, code  int
		failure, says string
	}{
		{6, 3, "too many tokens", "^FAIL D073 .*it refuses a subscription of .*agent"},
		{16, 0, "", "!D07[03]"},
	} {
		s.Stop(0)
		s.setting = fmt.Sprintln("max_sub_tokens:", tt.tokens)
		s.Start(0)
		wantCall(t, s.on(0), callSubscribe("cotal.main.chat.*.*.team.x"), tt.failure)
		rig.WantText(t, tt.code, s.args("doctor"), tt.says)
	}
}

func TestDoctorComparesTheRoutesOfACotalSpace(t *testing.T) {
	t.Parallel()
	s := startMintedAgent(t, 2)
	const channel = "cotal.main.chat.local.alice.team.x"
	for _, tt := range []struct {
		deny          string
		code          int
		failure, says string
	}{
		{"cotal.main.chat.>", 3, getsNothing, "^FAIL D073 .*n1.*its routes do not import cotal.main.chat"},
		{"cotal.other.>", 0, "", "!D073"},
	} {
		s.Embedded[0].Reload(t, func(o *server.Options) {
			o.Cluster.Permissions = &server.RoutePermissions{Import: &server.SubjectPermission{Deny: []string{tt.deny}}}
		})
		wantCall(t, s.on(0), callHear(channel, s.on(1), channel), tt.failure)
		rig.WantText(t, tt.code, s.args("doctor"), tt.says)
	}
}
