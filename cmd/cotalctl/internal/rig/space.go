//go:build integration

package rig

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/cotalcmd"
	"github.com/cotalctl/cotalctl/matrix"
	"github.com/cotalctl/cotalctl/spaces"
)

// WholeInventory returns the holdings of all accounts of the space "main".
func WholeInventory(t testing.TB, d *keydir.Dir, url string) map[string]string {
	t.Helper()
	c, err := matrix.Embedded(spaces.DefaultContract)
	natstest.OK(t, err)
	top, _ := c.Topology("")
	out := map[string]string{}
	for _, account := range top.Accounts {
		maps.Copy(out, Holdings(t, Admin(t, d, url, "main", keydir.AccountID(top.Accounts, account))))
	}
	if len(out) == 0 {
		t.Fatal("the space is empty")
	}
	return out
}

// CopyTree copies a space directory with its modes, and adjusts the paths in it.
func CopyTree(t testing.TB, from, to string) {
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

// TestApp returns an app with empty input and buffered output.
func TestApp(ctx context.Context) *app.App {
	return &app.App{Ctx: ctx, Stdin: strings.NewReader(""), Stdout: &bytes.Buffer{}, Stderr: &bytes.Buffer{}, Now: time.Now, Rand: rand.Reader,
		Plane: cotalcmd.Plane{}}
}

// PrincipalSet are the parameters of the principal that tests provision.
var PrincipalSet = []string{"owner=local", "actor=alice", "uid=" + strings.Repeat("a", 26), "role=reviewer", "allowSubscribe=team.>"}

// PrincipalArgs returns the command line that provisions or deprovisions the principal of PrincipalSet.
func PrincipalArgs(verb, dir string, more ...string) []string {
	args := []string{verb, "principal", "--dir", dir, "--space", "main"}
	for _, s := range PrincipalSet {
		args = append(args, "--set", s)
	}
	return append(args, more...)
}

// Provisioned returns a new directory with one space. No broker runs on it.
func Provisioned(t testing.TB, space string) (string, *keydir.Dir) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "D")
	Command(t, 0, "provision", "space", space, "--dir", dir)
	d, err := keydir.Open(dir)
	natstest.OK(t, err)
	return dir, d
}

// Sized returns the size of a test: long with the tag long, and else usual.
func Sized(usual, long int) int {
	if tier.Long {
		return long
	}
	return usual
}

// OnOneAndThree runs the rounds of a test on a single server and on a cluster.
func OnOneAndThree(t *testing.T, rounds int, test func(t *testing.T, servers, rounds int)) {
	t.Parallel()
	for _, servers := range []int{1, 3} {
		t.Run(fmt.Sprint(servers, " servers"), func(t *testing.T) {
			t.Parallel()
			test(t, servers, rounds)
		})
	}
}

// MintAgent writes a credential of an agent of the space "main".
func MintAgent(t testing.TB, dir, actor string) (file string) {
	t.Helper()
	file = filepath.Join(t.TempDir(), actor+".creds")
	Command(t, 0, "mint", "agent", "--dir", dir, "--space", "main", "--set", "owner=local", "--set", "actor="+actor, "--set",
		"uid="+strings.Repeat("a", 26), "--set", "allowSubscribe=team.>", "--set", "allowPublish=team.backend", "-o", file)
	return file
}

const (
	EvictorUID  = "aaaaaaaaaaaaaaaaaaaaaaaaaa"
	MintEvictor = "cotalctl mint evictor --set instance=" + EvictorUID + " --set epoch=4 -o evictor.creds"
)
