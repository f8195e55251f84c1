//go:build integration

package rig

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/rogpeppe/go-internal/testscript"

	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// daemon ARGS...: run cotalctl until the script ends, and return when it logs that it is ready.
func runDaemon(ts *testscript.TestScript, _ bool, args []string) {
	var log natstest.Log
	cmd := exec.Command("cotalctl", args...)
	cmd.Dir, cmd.Stderr = ts.MkAbs("."), &log
	ts.Check(cmd.Start())
	ts.Defer(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	log.Await(ts.Value("T").(testing.TB), `"msg":"ready"`)
}

// visitors are the connections of all scripts, by the absolute path of their file.
var visitors sync.Map

// [!] visitor enters|stays FILE: connect to $URL with a credential, or with a token beside $SENTINEL; or use that connection.
// visitor waits FILE: find that the credential's account is blocked.
func Visitor(ts *testscript.TestScript, neg bool, args []string) {
	path := ts.MkAbs(args[1])
	if args[0] == "stays" {
		nc, _ := visitors.Load(path)
		if err := nc.(*nats.Conn).FlushTimeout(Patience); (err != nil) != neg {
			ts.Fatalf("%s: got %v", args[1], err)
		}
		return
	}
	options := []nats.Option{nats.Token(strings.TrimSpace(ts.ReadFile(path))), nats.UserInfo(rand.Text(), "")}
	if !strings.HasSuffix(path, ".token") {
		options = []nats.Option{staticUser(ts, path), nats.UserInfo(ts.Getenv("CLAIMED"), "")}
	} else if sentinel := ts.Getenv("SENTINEL"); sentinel != "" {
		options = append(options, staticUser(ts, sentinel))
	}
	nc, err := nats.Connect(ts.Getenv("URL"), append(options, nats.NoReconnect(), nats.Timeout(Patience), connect.Quiet())...)
	ts.Defer(nc.Close)
	if args[0] == "waits" {
		if !strings.Contains(fmt.Sprint(err), "maximum account active connections") {
			ts.Fatalf("%s: got %v, want a blocked account", args[1], err)
		}
		return
	}
	if neg && !errors.Is(err, nats.ErrAuthorization) || !neg && err != nil {
		ts.Fatalf("%s: got %v", args[1], err)
	} else if !neg {
		visitors.Store(path, nc)
	}
}

func staticUser(ts *testscript.TestScript, path string) nats.Option {
	if strings.HasSuffix(path, ".creds") {
		return nats.UserCredentials(ts.MkAbs(path))
	}
	option, err := nats.NkeyOptionFromSeed(ts.MkAbs(path))
	ts.Check(err)
	return option
}

// putrow FILE KEY VALUE: store a row in the bucket logins at $URL, as the profile login-writer. $WRITER is its inbox id.
func putRow(ts *testscript.TestScript, _ bool, args []string) {
	inbox := "_INBOX_" + cmp.Or(ts.Getenv("WRITER"), "login-writer")
	nc, err := nats.Connect(ts.Getenv("URL"), staticUser(ts, args[0]), nats.CustomInboxPrefix(inbox), nats.Timeout(Patience))
	ts.Check(err)
	defer nc.Close()
	_, err = nc.Request("$KV.logins."+args[1], []byte(args[2]), Patience)
	ts.Check(err)
}
