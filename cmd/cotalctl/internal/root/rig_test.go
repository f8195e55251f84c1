package root

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space/embedded"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/cotalcmd"
	"github.com/cotalctl/cotalctl/matrix"
)

const patience = 30 * time.Second

func bounded(t testing.TB) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	return ctx
}

// command runs cotalctl in this process, checks the exit code, and returns the output.
func command(t testing.TB, want int, args ...string) (stdout, stderr string) {
	t.Helper()
	var out, errs bytes.Buffer
	if got := Run(args, strings.NewReader(""), &out, &errs); got != want {
		t.Fatalf("cotalctl %s: exit %d, want %d\n%s%s", strings.Join(args, " "), got, want, out.String(), errs.String())
	}
	return out.String(), errs.String()
}

type planned struct {
	Schema  string
	Applied bool
	Actions []struct {
		Kind, Name, Action string
		Diff               []string
	}
}

func readPlan(t testing.TB, text string) planned {
	t.Helper()
	var p planned
	natstest.OK(t, json.Unmarshal([]byte(text), &p))
	if len(p.Actions) == 0 {
		t.Fatal("plan has no action")
	}
	return p
}

// wholeInventory returns the holdings of all accounts of the space "main".
func wholeInventory(t testing.TB, d *keydir.Dir, url string) map[string]string {
	t.Helper()
	c, err := matrix.Embedded(flags.DefaultContract)
	natstest.OK(t, err)
	top, _ := c.Topology("")
	out := map[string]string{}
	for _, account := range top.Accounts {
		maps.Copy(out, holdings(t, admin(t, d, url, "main", keydir.AccountID(top.Accounts, account))))
	}
	if len(out) == 0 {
		t.Fatal("the space is empty")
	}
	return out
}

// wantOnlyNone fails unless the plan has actions and all are none.
func wantOnlyNone(t testing.TB, text string) {
	t.Helper()
	for _, a := range readPlan(t, text).Actions {
		if a.Action != "none" {
			t.Errorf("%s %s is planned as %s %v", a.Kind, a.Name, a.Action, a.Diff)
		}
	}
}

// admin connects to one of a space's accounts as a user with all permissions, which no profile has.
func admin(t testing.TB, d *keydir.Dir, url, space, account string) nats.JetStreamContext {
	t.Helper()
	key, a, err := d.SigningKey(space, account)
	natstest.OK(t, err)
	defer key.Wipe()
	user, err := nkeys.CreateUser()
	natstest.OK(t, err)
	public, err := user.PublicKey()
	natstest.OK(t, err)
	seed, err := user.Seed()
	natstest.OK(t, err)
	claims := jwt.NewUserClaims(public)
	claims.IssuerAccount = a.Public
	claims.Pub.Allow, claims.Sub.Allow = jwt.StringList{">"}, jwt.StringList{">"}
	token, err := claims.Encode(key)
	natstest.OK(t, err)
	nc, err := nats.Connect(url, nats.UserJWTAndSeed(token, string(seed)), nats.Timeout(patience), nats.MaxReconnects(0))
	natstest.OK(t, err)
	t.Cleanup(nc.Close)
	js, err := nc.JetStream(nats.MaxWait(patience))
	natstest.OK(t, err)
	return js
}

// visit runs the directory's broker during fn. The broker is announced, so commands find it too.
func visit(t testing.TB, dir string, fn func(d *keydir.Dir, url string)) {
	t.Helper()
	d, err := keydir.Open(dir)
	natstest.OK(t, err)
	s, err := embedded.Start(bounded(t), embedded.Options{Dir: d, Config: keydir.ServerOptions{Port: -1}, Announce: true})
	natstest.OK(t, err)
	defer func() {
		if err := s.Shutdown(); err != nil {
			t.Error(err)
		}
	}()
	fn(d, s.ClientURL())
}

// holdings returns every stream, consumer and KV row of an account.
func holdings(t testing.TB, js nats.JetStreamContext) map[string]string {
	t.Helper()
	out := map[string]string{}
	for s := range js.StreamsInfo() {
		out["stream "+s.Config.Name] = asJSON(t, s.Config)
		for c := range js.ConsumersInfo(s.Config.Name) {
			out["consumer "+s.Config.Name+"/"+c.Name] = asJSON(t, c.Config)
		}
		bucket, ok := strings.CutPrefix(s.Config.Name, "KV_")
		if !ok {
			continue
		}
		kv, err := js.KeyValue(bucket)
		natstest.OK(t, err)
		keys, err := kv.Keys()
		if err != nil && !errors.Is(err, nats.ErrNoKeysFound) {
			t.Fatal(err)
		}
		for _, k := range keys {
			e, err := kv.Get(k)
			natstest.OK(t, err)
			out["record "+bucket+"/"+k] = string(e.Value())
		}
	}
	return out
}

func asJSON(t testing.TB, v any) string {
	t.Helper()
	data, err := json.Marshal(v)
	natstest.OK(t, err)
	return string(data)
}

// copyTree copies a space directory with its modes, and adjusts the paths in it.
func copyTree(t testing.TB, from, to string) {
	t.Helper()
	err := filepath.WalkDir(from, func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(from, path)
		if err != nil {
			return err
		}
		info, err := e.Info()
		if err != nil {
			return err
		}
		if e.IsDir() {
			return os.MkdirAll(filepath.Join(to, rel), info.Mode().Perm())
		}
		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		if e.Name() == "server.conf" { // the only file with absolute paths
			data = bytes.ReplaceAll(data, []byte(from), []byte(to))
		}
		return os.WriteFile(filepath.Join(to, rel), data, info.Mode().Perm())
	})
	natstest.OK(t, err)
}

// testApp returns an app with empty input and buffered output.
func testApp(ctx context.Context) *app.App {
	return &app.App{Ctx: ctx, Stdin: strings.NewReader(""), Stdout: &bytes.Buffer{}, Stderr: &bytes.Buffer{}, Now: time.Now, Rand: rand.Reader,
		Plane: cotalcmd.Plane{}}
}

// principalSet are the parameters of the principal that tests provision.
var principalSet = []string{"owner=local", "actor=alice", "uid=" + strings.Repeat("a", 26), "role=reviewer", "allowSubscribe=team.>"}

// serveFile is the serve file of the endpoint that tests provision.
const serveFile = "testdata/serve.yaml"

// principalArgs returns the command line that provisions or deprovisions the principal of principalSet.
func principalArgs(verb, dir string, more ...string) []string {
	args := []string{verb, "principal", "--dir", dir, "--space", "main"}
	for _, s := range principalSet {
		args = append(args, "--set", s)
	}
	return append(args, more...)
}

// provisioned returns a new directory with one space. No broker runs on it.
func provisioned(t testing.TB, space string) (string, *keydir.Dir) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "D")
	command(t, 0, "provision", "space", space, "--dir", dir)
	d, err := keydir.Open(dir)
	natstest.OK(t, err)
	return dir, d
}
