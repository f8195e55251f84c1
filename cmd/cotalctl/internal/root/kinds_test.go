package root_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// commandUse is a way to run a command, with its kind in docs/reference/conditions.md.
type commandUse struct {
	kind condition.Kind
	args string // for TestCommandsWhileMigrating, which makes the files
}

// commandKinds has each command with --dir that works on a space.
var commandKinds = map[string][]commandUse{
	"aep serve":     {{condition.Sign, "--dir aep --listen 127.0.0.1:0 --broker 127.0.0.1:-1"}},
	"apply":         {{condition.Apply, "shop.yaml --dir shop --yes"}},
	"audit":         {{condition.View, "--fail-on error"}},
	"batch":         {{condition.Provision, "provision.jsonl"}, {condition.RevokeKey, "revoke.jsonl"}},
	"broker config": {{condition.Broker, "--dir shop --listen 127.0.0.1:-1"}},
	"broker run":    {{condition.Broker, "--listen 127.0.0.1:-1"}},

	"callout provision": {{condition.Apply, "site.yaml --dir site --yes"}},
	"callout serve":     {{condition.View, "site.yaml --dir site"}},
	"cbqs serve":        {{condition.Sign, "--dir cbqs --listen 127.0.0.1:0 --broker 127.0.0.1:-1 " + providerFlags}},
	"compile":           {{condition.View, "observer"}},
	"cutover delete":    {{condition.Stores, "--dir old"}},
	"cutover plan":      {{condition.Stores, "--dir old"}},

	"deprovision endpoint":  {{condition.Stores, "-f serve.yaml"}},
	"deprovision principal": {{condition.Stores, "-f agent.yaml"}},
	"deprovision scoped":    {{condition.Keys, "agent"}},
	"endpoint remove":       {{condition.View, "com.acme.dice"}},
	"endpoint takeover":     {{condition.View, "com.acme.dice -o new.creds"}},
	"explain":               {{condition.View, "observer.creds"}},
	"login revoke":          {{condition.View, "web.alice --logins site.yaml --dir site"}},
	"matrix show":           {{condition.View, ""}},
	"mint":                  {{condition.Sign, "observer -o new.creds"}},

	"plane enable":       {{condition.Sign, "main"}},
	"plane evictor":      {{condition.Sign, ""}},
	"plane serve":        {{condition.Sign, "--exchange 127.0.0.1:0"}},
	"principal activate": {{condition.Sign, "alice -o new.creds"}},
	"principal grant":    {{condition.View, "alice --drop team"}},
	"principal retire":   {{condition.View, "alice"}},
	"principal takeover": {{condition.View, "alice -o new.creds"}},
	"probe":              {{condition.View, "web --dir shop"}},

	"provision endpoint":  {{condition.Stores, "-f serve.yaml"}},
	"provision principal": {{condition.Stores, "-f agent.yaml"}},
	"provision scoped":    {{condition.Stores, "observer"}},
	"provision space":     {{condition.Provision, "main"}, {condition.Restore, "main --adopt"}},
	"report":              {{condition.View, "--dir shop -o report.html"}},
	"revoke":              {{condition.RevokeKey, "observer.creds"}, {condition.RevokeByRecord, "--outdated"}},
	"rotate operator":     {{condition.ReplaceOperator, ""}},
	"rotate signing-key":  {{condition.Keys, ""}},
	"rotate system":       {{condition.ReplaceSystem, ""}},
	"space backup":        {{condition.Backup, "shop --dir shop --to backups --recipient backup.pub"}},
	"space move":          {{condition.Move, "main --to shop --url nats://127.0.0.1:1"}},
	"space restore":       {{condition.Restore, "shop --dir shop --from backups --identity backup.key --yes"}},
	"up":                  {{condition.Broker, "--broker 127.0.0.1:-1 --exchange 127.0.0.1:0"}},
	"users":               {{condition.View, ""}},
	"who-can":             {{condition.View, "publish news.alice --dir shop"}},
}

const providerFlags = "--behind-proxy --key provider.key --chain CHAIN --provider 0xb2b2b2b2b2b2b2b2b2b2b2b2b2b2b2b2b2b2b2b2"

const (
	asksThePlane = "it only sends a request to the plane, which has a kind"
	asksServers  = "it shows what the running servers have, and changes no account"
	editsLogins  = "it works on the logins file of aep serve"
	onTheState   = "it works on a shared state as a whole"
)

// withoutKind has the other commands with --dir, each with the reason.
var withoutKind = map[string]string{
	"aep login add":     editsLogins,
	"aep login list":    editsLogins,
	"aep login remove":  editsLogins,
	"broker forget":     "it changes only the directory's list of servers",
	"callout check":     "it checks a logins file",
	"callout explain":   "it explains one login under a logins file",
	"callout verify":    asksServers,
	"cbqs creds":        "it makes a login from a holder's own grant and key",
	"channel":           "it is a client of the running space",
	"cutover check":     "it checks the credential files that it is given",
	"diff":              "it compares the two versions that it is given",
	"doctor":            "it lists all conditions",
	"endpoint add":      asksThePlane,
	"endpoint show":     asksThePlane,
	"endpoint transfer": asksThePlane,
	"handle close":      asksThePlane,
	"handle compile":    "it compiles the handle in a file",
	"handle register":   asksThePlane,
	"handle revoke":     asksThePlane,
	"learn":             "it writes a policy file",
	"log":               "it shows the past, which no condition changes",
	"login audit":       asksServers,
	"login list":        asksServers,
	"principal show":    asksThePlane,
	"services secret":   asksThePlane,
	"services serve":    "it gets its credentials from the plane",
	"signer add":        asksThePlane,
	"signer revoke":     asksThePlane,
	"state init":        onTheState,
	"state keys":        onTheState,
	"state run":         onTheState,
	"status":            asksServers,
}

func TestEveryCommandHasAKind(t *testing.T) {
	t.Parallel()
	var commands []string
	for _, node := range natstest.Must(kong.New(&root.CLI{}))(t).Model.Leaves(false) {
		var words []string
		hasDir := false
		for at := node; at.Parent != nil; at = at.Parent {
			words = slices.Insert(words, 0, at.Name)
			hasDir = hasDir || slices.ContainsFunc(at.Flags, func(f *kong.Flag) bool { return f.Name == "dir" })
		}
		if hasDir {
			commands = append(commands, strings.Join(words, " "))
		}
	}
	listed := append(sorted.Keys(commandKinds), sorted.Keys(withoutKind)...)
	slices.Sort(commands)
	slices.Sort(listed)
	if diff := cmp.Diff(commands, listed); diff != "" {
		t.Errorf("each command with --dir belongs in commandKinds or in withoutKind (-commands +tables):\n%s", diff)
	}
	used := map[condition.Kind]bool{}
	for _, uses := range commandKinds {
		for _, use := range uses {
			used[use.kind] = true
		}
	}
	if len(used) != condition.Kinds {
		t.Errorf("only %d of %d kinds have a command", len(used), condition.Kinds)
	}
}
