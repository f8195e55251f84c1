//go:build integration

package root_test

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// TestExamples pastes the examples of every command into a shell: in an empty folder, or after exampleStart if their heading says so.
func TestExamples(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skip(err)
	}
	parser, err := kong.New(&root.CLI{}, root.Grammar()...)
	natstest.OK(t, err)
	dir := t.TempDir()
	rig.Paste(t, dir, strings.TrimSuffix(strings.Join(app.ExampleStart, "\n"), "cotalctl broker run &"))
	rig.RunBroker(t, dir, "cotalctl broker run --listen 127.0.0.1:-1") // the default port may be in use
	for _, leaf := range parser.Model.Leaves(true) {
		lines := exampleCommands(leaf.Detail)
		own := "cotalctl " + strings.TrimSpace(strings.TrimPrefix(leaf.FullPath(), "cotalctl"))
		if !strings.Contains(strings.Join(lines, "\n"), own) {
			t.Errorf("%s: the help has no example of it", own)
			continue
		}
		switch own {
		case "cotalctl callout serve", "cotalctl plane evictor": // these commands never exit; their own tests run them
		case "cotalctl plane serve", "cotalctl principal activate", "cotalctl principal takeover", "cotalctl principal retire",
			"cotalctl principal show", "cotalctl principal token", "cotalctl principal grant":
			// With a plane, mint agent is refused. TestPlanePage runs them.
		case "cotalctl serve", "cotalctl call": // these need the services; call.txtar runs them
		case "cotalctl agent", "cotalctl say", "cotalctl history": // these need the services; chat.txtar runs them
		case "cotalctl mcp": // it would change the settings of Claude Code; the manual's cotal.txtar runs it with a stand-in
		case "cotalctl up", "cotalctl services serve", "cotalctl services secret", "cotalctl endpoint add", "cotalctl endpoint show",
			"cotalctl endpoint takeover", "cotalctl endpoint remove", "cotalctl endpoint transfer": // registration.txtar and services_test.go run them
		case "cotalctl aep emit", "cotalctl aep tail", "cotalctl aep replay": // these need an endpoint; aep_terminal.txtar runs them
		case "cotalctl aep serve", "cotalctl aep login add", "cotalctl aep login remove", "cotalctl aep login list": // aep_serve.txtar runs them
		case "cotalctl cbqs append", "cotalctl cbqs consume", "cotalctl cbqs verify", "cotalctl cbqs lane create", "cotalctl cbqs lane close",
			"cotalctl cbqs lane list", "cotalctl cbqs group create", "cotalctl cbqs group show", "cotalctl cbqs group update",
			"cotalctl cbqs group delete", "cotalctl cbqs settings show", "cotalctl cbqs settings set": // cbqs_holder.txtar runs them
		case "cotalctl cbqs stream create", "cotalctl cbqs stream show", "cotalctl cbqs stream revoke", "cotalctl cbqs stream close",
			"cotalctl cbqs stream topup", "cotalctl cbqs grant sign", "cotalctl cbqs grant show": // these need a chain; cbqs_owner.txtar runs them
		case "cotalctl cbqs group redeliver": // cbqs_given_up.txtar runs it
		case "cotalctl cbqs serve", "cotalctl cbqs creds": // cbqs_serve.txtar and cbqs_creds.txtar run them
		case "cotalctl status", "cotalctl channel": // these need the services; cotal_verbs.txtar runs them
		case "cotalctl state init", "cotalctl state keys", "cotalctl state run": // these need a git remote; state.txtar runs them
		case "cotalctl space move": // needs a second broker; covered by space_move.txtar
		case "cotalctl learn": // needs a program; covered by TestLearnDoc
		case "cotalctl demo", "cotalctl aep demo", "cotalctl cbqs demo": // demo.txtar, aep_demo.txtar and cbqs_demo.txtar run them
		case "cotalctl callout verify": // needs a callout; covered by callout_verify.txtar
		case "cotalctl sign": // needs an nsc store; covered by apply_nsc_sign.txtar
		case "cotalctl callout provision": // needs a logins file; covered by callout_provision.txtar
		case "cotalctl signer add", "cotalctl signer revoke", "cotalctl handle register", "cotalctl handle redeem", "cotalctl handle revoke",
			"cotalctl handle close": // these need a plane; handle_plane.txtar runs them
		case "cotalctl login list", "cotalctl login revoke", "cotalctl login audit": // these need a callout; login.txtar runs them
		case "cotalctl broker run":
			other := t.TempDir()
			rig.Paste(t, other, "cotalctl provision space main")
			rig.RunBroker(t, other, strings.TrimSpace(lines[0]))
		case "cotalctl callout check", "cotalctl callout explain": // these need a logins file; their testscripts run them
		case "cotalctl init": // its examples are alternatives
			for _, block := range lines {
				other := t.TempDir()
				rig.Paste(t, other, "echo 'authorization {users: [{user: app, password: secret}]}' > nats.conf")
				rig.Paste(t, other, block)
			}
		case "cotalctl help": // the second block of this help text is exampleStart
			rig.Paste(t, dir, lines[0])
		default:
			alone, inSpace, _ := strings.Cut(leaf.Detail, app.InSpaceHeading)
			empty := t.TempDir()
			for _, block := range exampleCommands(alone) {
				rig.Paste(t, empty, block)
			}
			for _, block := range exampleCommands("Example:" + inSpace) {
				rig.Paste(t, dir, block)
			}
		}
	}
}
