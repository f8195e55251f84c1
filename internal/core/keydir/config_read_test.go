package keydir_test

import (
	"net"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// CopiedFrom detects a copied server.conf. It is not misled by another path to the same directory, or by a hand-written file.
func TestCopiedFrom(t *testing.T) {
	d := ensure(t, fresh(t))
	lock(t, d)
	if got := d.CopiedFrom(); got != "" {
		t.Errorf("without a server.conf: %q", got)
	}
	if _, _, err := d.WriteServerConfig(keydir.ServerOptions{}); err != nil {
		t.Fatal(err)
	}
	root := filepath.Dir(d.Path())
	link, moved := filepath.Join(root, "link"), filepath.Join(root, "moved")
	if err := os.Symlink(d.Path(), link); err != nil {
		t.Fatal(err)
	}
	from := func(path string) string {
		d, err := keydir.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		return d.CopiedFrom()
	}
	got := []string{from(d.Path()), from(link)}
	if err := os.Rename(d.Path(), moved); err != nil {
		t.Fatal(err)
	}
	got = append(got, from(moved))
	for _, text := range []string{"operator: eyJhbGciOi\n", "operator: \"operator.jwt\"\n", "port: 4222\n"} {
		if err := os.WriteFile(filepath.Join(moved, "server.conf"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		got = append(got, from(moved))
	}
	if diff := cmp.Diff([]string{"", "", d.Path(), "", "", ""}, got); diff != "" {
		t.Error(diff)
	}
}

// A server at the address in a copied server.conf belongs to the original, and does not block the copy.
func TestCopyIsNotTheOriginals(t *testing.T) {
	d := ensure(t, fresh(t))
	lock(t, d)
	host, port, err := net.SplitHostPort(greeter(t, info("ID1", "mine")))
	if err != nil {
		t.Fatal(err)
	}
	n, err := strconv.Atoi(port)
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := d.WriteServerConfig(keydir.ServerOptions{Host: host, Port: n, ServerName: "mine"}); err != nil {
		t.Fatal(err)
	}
	moved := filepath.Join(filepath.Dir(d.Path()), "moved")
	if err := os.Rename(d.Path(), moved); err != nil {
		t.Fatal(err)
	}
	c, err := keydir.Open(moved)
	if err != nil {
		t.Fatal(err)
	}
	held, running, err := c.AcquireBroker(t.Context(), 0)
	if held == nil { // TestAcquireBrokerSeesStockServer covers the original
		t.Fatalf("got %+v, %v, want the lock", running, err)
	}
	if err := held.Release(); err != nil {
		t.Error(err)
	}
}

func TestRelocate(t *testing.T) {
	config := func(operator, store string) string {
		return "operator: " + strconv.Quote(operator) + "\njetstream {\n  store_dir: " + strconv.Quote(store) + "\n}\n"
	}
	unix := config("/state/operator.jwt", "/state/a/b")
	windows := config(`C:\Zoë B\new\operator.jwt`, `C:\Zoë B\new\a\b`)
	share := config(`\\host\share\operator.jwt`, `\\host\share\a\b`)
	for _, c := range []struct{ name, text, to, want string }{
		{"Unix to Unix", unix, "/x y", config("/x y/operator.jwt", "/x y/a/b")},
		{"Unix to Windows", unix, `C:\Zoë B\new`, windows},
		{"Windows to Unix", windows, "/state", unix},
		{"a drive to a share", windows, `\\host\share`, share},
		{"a share to Unix", share, "/state", unix},
		{"the directory itself", config(`C:\d\operator.jwt`, `C:\d`), "/x", config("/x/operator.jwt", "/x")},
		{"a folder that begins alike", config("/d/operator.jwt", "/data/a"), `C:\x`, config(`C:\x\operator.jwt`, "/data/a")},
		{"another drive", config(`C:\d\operator.jwt`, `D:\d\a`), "/x", config("/x/operator.jwt", `D:\d\a`)},
		{"a backslash in a Unix name", config(`/a\b/operator.jwt`, `/a\b/c\d`), "/x", config("/x/operator.jwt", `/x/c\d`)},
		{"relative paths", config("d/operator.jwt", "d/a"), "/x", config("d/operator.jwt", "d/a")},
		{"no operator", `pid_file: "/state/pid"`, "/x", `pid_file: "/state/pid"`},
	} {
		if diff := cmp.Diff(c.want, string(keydir.Relocate([]byte(c.text), c.to))); diff != "" {
			t.Errorf("%s (-want +got):\n%s", c.name, diff)
		}
	}
}
