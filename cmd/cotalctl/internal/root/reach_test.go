package root

import (
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// looks says how far a command looks for its servers. docs/team.md#connections has the same table.
type looks int

const (
	atFlags     looks = iota // --server, then --context
	atBroker                 // then the broker that runs on the directory
	atDirectory              // then the remembered connection
	atAll                    // then the environment, and it can remember
)

// reaching has every command with --server, and the arguments with which it gets as far as a login. TestConnectionSources runs them.
var reaching = map[string]struct {
	looks looks
	args  string
}{
	"aep serve":             {atBroker, "--dir aep/.cotal --listen 127.0.0.1:-1"},
	"agent":                 {atFlags, "--creds alice.creds"},
	"apply":                 {atAll, "shop/policy.yaml --dir shop/.cotal --out shop/creds --yes"},
	"audit":                 {atFlags, "--creds observer.creds"},
	"batch":                 {atAll, "batch.jsonl"},
	"call":                  {atFlags, "--creds alice.creds com.acme.dice roll"},
	"callout explain":       {atFlags, "shop/logins.yaml --dir shop/.cotal --token-file shop/token --reader-creds shop/callout/reader.creds"},
	"callout provision":     {atAll, "shop/logins.yaml --dir shop/.cotal --out shop/callout --yes"},
	"callout serve":         {atDirectory, "shop/logins.yaml --dir shop/.cotal --keys shop/callout/keys.json"},
	"callout verify":        {atAll, "shop/logins.yaml --dir shop/.cotal --keys shop/callout/keys.json"},
	"cbqs serve":            {atBroker, "--dir cbqs/.cotal --listen 127.0.0.1:-1 --behind-proxy --chain http://127.0.0.1:1 --key cbqs/key --provider 0xb2b2b2b2b2b2b2b2b2b2b2b2b2b2b2b2b2b2b2b2"},
	"channel":               {atDirectory, ""},
	"cutover check":         {atBroker, "old/old.creds --dir old/.cotal --live"},
	"cutover delete":        {atAll, "--dir old/.cotal"},
	"cutover plan":          {atAll, "--dir old/.cotal"},
	"deprovision endpoint":  {atAll, "-f serve.yaml"},
	"deprovision principal": {atAll, "-f agent.yaml"},
	"deprovision scoped":    {atAll, "agent"},
	"doctor":                {atAll, ""},
	"explain":               {atFlags, "observer.creds --live"},
	"history":               {atFlags, "--creds alice.creds team"},
	"init":                  {atFlags, "found.yaml --from .cotal/server.conf --creds observer.creds"},
	"learn":                 {atFlags, "--unused observer.creds --for 1s --creds observer.creds"},
	"login audit":           {atAll, "--logins shop/logins.yaml --dir shop/.cotal --creds observer.creds"},
	"login list":            {atAll, "--logins shop/logins.yaml --dir shop/.cotal --creds observer.creds"},
	"login revoke":          {atAll, "web.alice --logins shop/logins.yaml --dir shop/.cotal --creds observer.creds"},
	"mcp":                   {atFlags, "--creds alice.creds"},
	"mint":                  {atFlags, "observer -o new.creds"},
	"plane evictor":         {atDirectory, ""},
	"plane serve":           {atDirectory, "--exchange 127.0.0.1:0"},
	"probe":                 {atBroker, "observer --live"},
	"provision endpoint":    {atAll, "-f serve.yaml"},
	"provision principal":   {atAll, "-f agent.yaml"},
	"provision scoped":      {atAll, "agent"},
	"provision space":       {atAll, "main"},
	"revoke":                {atAll, "observer.creds"},
	"rotate operator":       {atAll, ""},
	"rotate signing-key":    {atAll, ""},
	"rotate system":         {atAll, ""},
	"say":                   {atFlags, "--creds alice.creds team hello"},
	"serve":                 {atFlags, "--creds dice.creds -- cat"},
	"services serve":        {atFlags, "--plane $PLANE --secret services.secret"},
	"space backup":          {atAll, "--to backups --recipient backup.pub"},
	"space move":            {atDirectory, "main --to shop/.cotal --to-server nats://127.0.0.1:1 --url nats://127.0.0.1:1"},
	"space restore":         {atAll, "main --from backups --dir shop/.cotal --identity backup.key --yes"},
	"status":                {atDirectory, ""},
	"users":                 {atFlags, "--creds observer.creds"},
	"who-can":               {atFlags, "publish a --creds observer.creds"},
}

func TestEveryCommandWithServerHasARow(t *testing.T) {
	t.Parallel()
	var commands []string
	for _, node := range natstest.Must(kong.New(&cli{}))(t).Model.Leaves(false) {
		has := func(name string) bool {
			return slices.ContainsFunc(node.Flags, func(f *kong.Flag) bool { return f.Name == name })
		}
		if !has("server") {
			continue
		}
		name := node.Name
		if node.Parent.Parent != nil {
			name = node.Parent.Name + " " + name
		}
		commands = append(commands, name)
		for flag := range strings.FieldsSeq("context tlsca tlscert tlskey tlsfirst") {
			if !has(flag) {
				t.Errorf("%s lacks --%s: embed flags.ConnectionFlags", name, flag)
			}
		}
		if want := reaching[name].looks == atAll; has("remember") != want {
			t.Errorf("%s has --remember: got %t, want %t", name, !want, want)
		}
	}
	slices.Sort(commands)
	if diff := cmp.Diff(commands, sorted.Keys(reaching)); diff != "" {
		t.Errorf("rows (-commands +table):\n%s", diff)
	}
}
