//go:build integration

package released

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/rogpeppe/go-internal/testscript"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// TestReleased runs the scripts of each release on the files that it stored. With RELEASE_BIN they run on that release's own binary; see
// testdata/released/README.md.
func TestReleased(t *testing.T) {
	t.Parallel()
	releases, err := filepath.Glob("../../../../testdata/released/*/script")
	if err != nil || len(releases) == 0 {
		t.Fatalf("found no scripts of a release: %v", err)
	}
	bin := os.Getenv("RELEASE_BIN")
	if bin == "" { // the test binary will not do: it does not know the versions of its libraries, which "cotalctl version" prints
		bin = filepath.Dir(natstest.Must(binaries.Cotalctl())(t))
	}
	for _, scripts := range releases {
		release, err := filepath.Abs(filepath.Dir(scripts))
		natstest.OK(t, err)
		t.Run(filepath.Base(release), func(t *testing.T) {
			t.Parallel()
			testscript.Run(t, testscript.Params{
				Dir:                 scripts,
				RequireExplicitExec: true,
				RequireUniqueNames:  true,
				Condition:           sinceYear,
				Cmds: map[string]func(*testscript.TestScript, bool, []string){
					"broker": rig.Broker, "exits": rig.Exits, "fields": fields, "holds": holds, "messages": messages, "plans": plans,
					"unpack": rig.Unpack, "edit": rig.Edit, "job": releasedJob, "starts": startService, "natsserver": rig.NatsServer, "reloads": reloads,
					"request": rig.RequestAs, "visitor": rig.Visitor, "configured": rig.ConfiguredServer, "freeaddress": rig.FreeAddress,
					"sshagent": storedAgent, "readdress": readdress,
				},
				Setup: func(env *testscript.Env) error {
					env.Values["T"] = env.T()
					env.Setenv("RELEASE", release)
					env.Setenv("PATH", bin+string(filepath.ListSeparator)+env.Getenv("PATH"))
					return os.CopyFS(env.WorkDir, os.DirFS(filepath.Join(release, "home")))
				},
			})
		})
	}
}

// sinceYear is the condition [since:YEAR], for the lines of a script that depend on whether a stored credential has expired.
func sinceYear(condition string) (bool, error) {
	text, known := strings.CutPrefix(condition, "since:")
	year, err := strconv.Atoi(text)
	if !known || err != nil {
		return false, errors.New("usage: [since:YEAR]")
	}
	return time.Now().Year() >= year, nil
}

// plans FILE none|accounts: the plan in FILE changes nothing that the release made or, with "accounts", only updates accounts and the two
// streams of docs/upgrade.md. Kinds that the release did not know are ignored.
func plans(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 || args[1] != "none" && args[1] != "accounts" {
		ts.Fatalf("usage: plans FILE none|accounts")
	}
	var plan struct {
		Actions []struct{ Kind, Name, Action string }
	}
	ts.Check(json.Unmarshal([]byte(ts.ReadFile(args[0])), &plan))
	checked := 0
	for _, a := range plan.Actions {
		if !slices.Contains([]string{"account", "consumer", "key", "kv", "record", "stream"}, a.Kind) {
			continue
		}
		checked++
		migrated := a.Kind == "stream" && (strings.HasPrefix(a.Name, "DLV_") || strings.HasPrefix(a.Name, "INBOX_"))
		if a.Action != "none" && (a.Kind != "account" && !migrated || a.Action != "update" || args[1] == "none") {
			ts.Fatalf("%s %s, which the released version made, got %s", a.Kind, a.Name, a.Action)
		}
	}
	if checked == 0 {
		ts.Fatalf("%s holds nothing that the released version made", args[0])
	}
}

// messages URL CREDS STREAM N: the broker reports N messages in the stream.
func messages(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 4 {
		ts.Fatalf("usage: messages URL CREDS STREAM N")
	}
	want, err := strconv.Atoi(args[3])
	ts.Check(err)
	token, err := jwt.ParseDecoratedJWT([]byte(ts.ReadFile(args[1])))
	ts.Check(err)
	user, err := jwt.DecodeUserClaims(token)
	ts.Check(err)
	nc, err := nats.Connect(args[0], nats.UserCredentials(ts.MkAbs(args[1])), nats.CustomInboxPrefix("_INBOX_"+user.Subject), nats.Timeout(rig.Patience))
	ts.Check(err)
	defer nc.Close()
	answer, err := nc.Request("$JS.API.STREAM.INFO."+args[2], nil, rig.Patience)
	ts.Check(err)
	var info struct{ State struct{ Messages int } }
	ts.Check(json.Unmarshal(answer.Data, &info))
	if info.State.Messages != want {
		ts.Fatalf("stream %s, got %d messages, want %d: %s", args[2], info.State.Messages, want, strings.TrimSpace(string(answer.Data)))
	}
}
