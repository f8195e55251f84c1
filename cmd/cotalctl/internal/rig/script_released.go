//go:build integration

package rig

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/rogpeppe/go-internal/testscript"

	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// NatsServers has the server of each script that runs one.
var NatsServers sync.Map

// natsserver FILE VAR: run a server on a configuration until the script ends, and put its URL into VAR.
func NatsServer(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: natsserver FILE VAR")
	}
	s := natstest.StartConfigured(ts.Value("T").(testing.TB), ts.MkAbs(args[0]))
	NatsServers.Store(ts, s)
	ts.Defer(func() {
		NatsServers.Delete(ts)
		s.Shutdown() // before the script's folder, which has the store, is removed
		s.WaitForShutdown()
	})
	ts.Setenv(args[1], s.ClientURL())
}

// request FILE INBOX SUBJECT [BODY]: connect to $URL with a credential or an nkey, send a request, and print the answer.
func RequestAs(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 3 {
		ts.Fatalf("usage: request FILE INBOX SUBJECT [BODY]")
	}
	user := staticUser(ts, args[0])
	nc, err := nats.Connect(ts.Getenv("URL"), user, nats.CustomInboxPrefix(args[1]), nats.Timeout(Patience), connect.Quiet())
	ts.Check(err)
	defer nc.Close()
	answer, err := nc.Request(args[2], []byte(strings.Join(args[3:], " ")), Patience)
	ts.Check(err)
	_, err = ts.Stdout().Write(answer.Data)
	ts.Check(err)
}

// unpack NAME...: restore archives of the release, with the modes of their files.
func Unpack(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) == 0 {
		ts.Fatalf("usage: unpack NAME...")
	}
	for _, name := range args {
		ts.Check(Untar(filepath.Join(ts.Getenv("RELEASE"), name+".tar.gz"), ts.MkAbs(".")))
	}
}

// Untar unpacks an archive into a folder.
func Untar(archive, into string) error {
	f, err := os.Open(archive)
	if err != nil {
		return err
	}
	defer f.Close()
	files := tar.NewReader(must.Get(gzip.NewReader(f)))
	for {
		h, err := files.Next()
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case h.Typeflag == tar.TypeDir:
			must.OK(os.Mkdir(filepath.Join(into, h.Name), 0o700))
		default:
			must.OK(os.WriteFile(filepath.Join(into, h.Name), must.Get(io.ReadAll(files)), h.FileInfo().Mode()))
		}
	}
}
