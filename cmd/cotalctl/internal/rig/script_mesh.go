package rig

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/nats-io/jwt/v2"
	"github.com/rogpeppe/go-internal/testscript"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/refmesh"
)

// referenceMesh is a command of scripts for a folder in the shape of the reference implementation's:
//
//	refmesh current|older DIR   write DIR/.cotal in that layout
//	refmesh expired DIR         the current layout, in which membership-observer.creds has expired
//	refmesh v0.3 DIR            write agent.creds, observer.creds and admin.creds of v0.3
//	refmesh serve DIR           run a server on the mesh's server.conf until the script ends, and write its port there
//	refmesh down DIR            the same with a port that hangs up; a closed port could go to another test's server
func referenceMesh(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: refmesh current|older|expired|v0.3|serve|down DIR")
	}
	t, dir := ts.Value("T").(testing.TB), ts.MkAbs(args[1])
	conf := filepath.Join(dir, ".cotal", "auth", "server.conf")
	listensAt := func(addr net.Addr) {
		port := fmt.Sprint("port: ", addr.(*net.TCPAddr).Port)
		ts.Check(os.WriteFile(conf, []byte(strings.Replace(ts.ReadFile(conf), "port: -1", port, 1)), 0o600))
	}
	switch args[0] {
	case "current", "older":
		refmesh.Write(t, dir, refmesh.Options{Older: args[0] == "older"})
	case "expired":
		m := refmesh.Write(t, dir, refmesh.Options{})
		refmesh.Changed(t, m.MembershipObserver.Path, m.System, m.MembershipObserver, func(c *jwt.UserClaims) { c.Expires = 1 })
	case "v0.3":
		by := refmesh.Write(t, t.TempDir(), refmesh.Options{}).Issuer
		refmesh.V03Agent(t, filepath.Join(dir, "agent.creds"), by)
		refmesh.V03Observer(t, filepath.Join(dir, "observer.creds"), by)
		refmesh.V03Admin(t, filepath.Join(dir, "admin.creds"), by)
	case "serve":
		s := natstest.StartConfigured(t, conf)
		ts.Defer(func() { s.Shutdown(); s.WaitForShutdown() }) // before the script's folder, which has the store, is removed
		listensAt(s.Addr())
	case "down":
		l := natstest.Must(net.Listen("tcp", "127.0.0.1:0"))(t)
		ts.Defer(func() { _ = l.Close() })
		go func() {
			for c, err := l.Accept(); err == nil; c, err = l.Accept() {
				_ = c.Close()
			}
		}()
		listensAt(l.Addr())
	default:
		ts.Fatalf("refmesh: unknown action %s", args[0])
	}
}
