//go:build integration && unix

package issuers

import (
	"bytes"
	"io"
	"maps"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/rogpeppe/go-internal/testscript"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// TestTrustScripts runs the scripts about expiry, stale copies of a directory, and restores. They have a free port in $PORT.
func TestTrustScripts(t *testing.T) {
	t.Parallel()
	params := rig.LiveParams(t, rig.ScriptsDir+"/trust")
	maps.Copy(params.Cmds, map[string]func(*testscript.TestScript, bool, []string){
		"age": ageScript, "lasts": lasts, "publishes": publishes, "pushes": pushes, "stall": stall, "subjectof": subjectOf,
	})
	setup := params.Setup
	params.Setup = func(env *testscript.Env) error {
		env.Setenv("PORT", strconv.Itoa(natstest.FreePorts(t, 1)[0]))
		return setup(env)
	}
	testscript.Run(t, params)
}

// age DIR DAYS [URL]: see rig.AgeSystem.
func ageScript(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: age DIR DAYS [URL]")
	}
	days, err := strconv.Atoi(args[1])
	ts.Check(err)
	rig.AgeSystem(ts.Value("T").(testing.TB), ts.MkAbs(args[0]), days, strings.Join(args[2:], ","))
}

// [!] publishes FILE SUBJECT: the server at $URL admits the credential, and lets it publish to the subject.
func publishes(ts *testscript.TestScript, neg bool, args []string) {
	t := ts.Value("T").(testing.TB)
	nc := rig.ConnectWith(t, ts.Getenv("URL"), ts.MkAbs(args[0]))
	defer nc.Close()
	ts.Check(nc.Publish(args[1], nil))
	if refused := rig.RefusedBy(t, nc, args[1]); refused != neg {
		ts.Fatalf("%s publishes to %s: got %v", args[0], args[1], nc.LastError())
	}
}

// [!] pushes FILE JWT: with the credential, the server at $URL takes an account's JWT on the system account's own subject.
func pushes(ts *testscript.TestScript, neg bool, args []string) {
	t := ts.Value("T").(testing.TB)
	nc := rig.ConnectWith(t, ts.Getenv("URL"), ts.MkAbs(args[0]))
	defer nc.Close()
	user, _ := parsedCreds(t, ts.MkAbs(args[0]))
	reply, err := nc.Request("$SYS.REQ.ACCOUNT."+user.IssuerAccount+".CLAIMS.UPDATE", []byte(ts.ReadFile(args[1])), rig.Patience)
	ts.Check(err)
	if taken := bytes.Contains(reply.Data, []byte("jwt updated")); taken == neg {
		ts.Fatalf("%s pushes %s: got %s", args[0], args[1], reply.Data)
	}
}

// subjectof FILE VAR: put the public key of the account whose JWT is in FILE into VAR.
func subjectOf(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: subjectof FILE VAR")
	}
	claims, err := jwt.DecodeAccountClaims(strings.TrimSpace(ts.ReadFile(args[0])))
	ts.Check(err)
	ts.Setenv(args[1], claims.Subject)
}

// lasts FILE DURATION: the credential in FILE expires that long after it was issued.
func lasts(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: lasts FILE DURATION")
	}
	want, err := time.ParseDuration(args[1])
	ts.Check(err)
	token, err := jwt.ParseDecoratedJWT([]byte(ts.ReadFile(args[0])))
	ts.Check(err)
	claims, err := jwt.DecodeUserClaims(token)
	ts.Check(err)
	if got := time.Duration(claims.Expires-claims.IssuedAt) * time.Second; (got - want).Abs() > time.Second {
		ts.Fatalf("%s lasts %v, want %v", args[0], got, want)
	}
}

// stalls maps the absolute path of each script's relay to the function that lets it continue.
var stalls sync.Map

// stall is a command of scripts for a slow link:
//
//	stall at NAME URL TEXT   relay to URL from $NAME; when a client sends TEXT, write "stalled" to the file NAME and hold that client up
//	stall end NAME           let everything through
func stall(ts *testscript.TestScript, _ bool, args []string) {
	path := ts.MkAbs(args[1])
	if args[0] == "end" {
		release, _ := stalls.Load(path)
		release.(func())()
		return
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	ts.Check(err)
	released := make(chan struct{})
	release := sync.OnceFunc(func() { close(released) })
	stalls.Store(path, release)
	ts.Defer(func() { release(); l.Close() })
	ts.Setenv(args[1], "nats://"+l.Addr().String())
	relay := func(client net.Conn) {
		defer client.Close()
		server, err := net.Dial("tcp", strings.TrimPrefix(args[2], "nats://"))
		if err != nil {
			return
		}
		go func() {
			defer server.Close()
			_, _ = io.Copy(io.MultiWriter(stallWriter{path, []byte(args[3]), released}, server), client)
		}()
		_, _ = io.Copy(client, server)
	}
	go func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			go relay(client)
		}
	}()
}

type stallWriter struct {
	path     string
	text     []byte
	released <-chan struct{}
}

func (w stallWriter) Write(data []byte) (n int, err error) {
	if bytes.Contains(data, w.text) {
		err = os.WriteFile(w.path, []byte("stalled"), 0o600)
		<-w.released
	}
	return len(data), err
}
