package keydir_test

import (
	"errors"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// After a kill at any write the directory can still sign. The next run leaves one operator key, which has signed every account, and the
// accounts keep their identity.
func TestRotateOperator(t *testing.T) {
	t.Parallel()
	kills := 0
	for kill := 1; ; kill++ {
		path := fresh(t)
		var was string
		var accounts []string
		edit(t, ensure(t, path), func(d *keydir.Dir) {
			was = d.OperatorKey()
			for _, space := range []string{"main", "other"} {
				a, _, err := d.EnsureAccount(spec(space, ""))
				if err != nil {
					t.Fatal(err)
				}
				accounts = append(accounts, a.Public)
			}
			if _, _, err := d.WriteServerConfig(keydir.ServerOptions{MaxPayload: 2 << 20}); err != nil {
				t.Fatal(err)
			}
		})
		writes := 0
		killed := errors.Is(rotateOperator(t, path, func(string) error {
			if writes++; writes == kill {
				return errKilled
			}
			return nil
		}), errKilled)
		wantAccepted(t, path, kill)
		if killed {
			kills++
			edit(t, open(t, path), func(d *keydir.Dir) { // the directory can sign between the runs
				if _, _, err := d.EnsureAccount(spec("main", "more")); err != nil {
					t.Errorf("killed after write %d: %v", kill, err)
				}
			})
			if err := rotateOperator(t, path, nil); err != nil {
				t.Fatalf("killed after write %d: %v", kill, err)
			}
		}
		wantOperator(t, path, was, accounts)
		if t.Failed() {
			t.Fatalf("killed after write %d", kill)
		}
		if !killed {
			break
		}
	}
	if kills < 9 { // new seed, operator, system account, two accounts with their merge states, server.conf, operator again, old seed
		t.Errorf("%d kills, want at least 9", kills)
	}
}

// wantAccepted checks that a server started on server.conf accepts every preloaded account, and that the limits are unchanged.
func wantAccepted(t *testing.T, path string, kill int) {
	t.Helper()
	files := tree(t, path)
	operator, err := jwt.DecodeOperatorClaims(files["operator.jwt"])
	if err != nil {
		t.Fatal(err)
	}
	tokens := regexp.MustCompile(`"(eyJ[^"]+)"`).FindAllStringSubmatch(files["server.conf"], -1)
	if len(tokens) != 3 || !strings.Contains(files["server.conf"], "max_payload: 2097152") {
		t.Errorf("killed after write %d: server.conf has %d accounts, want 3 and its max_payload", kill, len(tokens))
	}
	for _, token := range tokens {
		c, err := jwt.DecodeAccountClaims(token[1])
		if err != nil {
			t.Fatal(err)
		}
		if !operator.DidSign(c) {
			t.Errorf("killed after write %d: server.conf has account %s signed by %s, and the operator is %s", kill, c.Name, c.Issuer, operator.Subject)
		}
	}
}

func open(t *testing.T, path string) *keydir.Dir {
	t.Helper()
	d, err := keydir.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// edit calls fn with the directory locked.
func edit(t *testing.T, d *keydir.Dir, fn func(*keydir.Dir)) {
	t.Helper()
	unlock, err := d.Lock(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer unlock()
	fn(d)
}

func rotateOperator(t *testing.T, path string, wrote func(string) error) (err error) {
	t.Helper()
	edit(t, open(t, path), func(d *keydir.Dir) {
		d.Observe(wrote)
		err = d.RotateOperator(start().Add(time.Minute), seeded(7))
	})
	return err
}

// wantOperator checks that the operator differs from was and that the accounts are the same.
func wantOperator(t *testing.T, path, was string, accounts []string) {
	t.Helper()
	d := open(t, path) // Open refuses an account that the operator has not signed
	if d.OperatorKey() == was {
		t.Errorf("operator %s is still in force", was)
	}
	operators := 0
	for _, name := range shape(tree(t, path)) {
		if name == "keys/keys/O" {
			operators++
		}
	}
	if operators != 1 {
		t.Errorf("got %d operator seeds, want 1", operators)
	}
	var got []string
	for _, space := range []string{"main", "other"} {
		a, err := d.Account(space, "")
		if err != nil {
			t.Fatal(err)
		}
		if a.Claims.Issuer != d.OperatorKey() {
			t.Errorf("account of %s is signed by %s, want %s", space, a.Claims.Issuer, d.OperatorKey())
		}
		got = append(got, a.Public)
	}
	if diff := cmp.Diff(accounts, got); diff != "" {
		t.Errorf("accounts (-before +after):\n%s", diff)
	}
}

// A rotation leaves the server.conf of a copied directory alone, because it names the old location.
func TestRotateOperatorOfCopy(t *testing.T) {
	t.Parallel()
	original, path := fresh(t), fresh(t)
	edit(t, ensure(t, original), func(d *keydir.Dir) {
		if _, _, err := d.WriteServerConfig(keydir.ServerOptions{}); err != nil {
			t.Fatal(err)
		}
	})
	if err := os.Rename(original, path); err != nil {
		t.Fatal(err)
	}
	if err := rotateOperator(t, path, nil); err != nil {
		t.Fatal(err)
	}
	if got := open(t, path).CopiedFrom(); got != original {
		t.Errorf("copied from %q, want %q", got, original)
	}
}

// With its root offline, a directory rotates without the root. After a kill at any write a server can start, and the directory does not
// look as if it had one operator key until the stolen one is gone.
func TestRotateOperatorWithoutRoot(t *testing.T) {
	t.Parallel()
	for kill, killed := 1, true; killed; kill++ {
		path, writes := fresh(t), 0
		var stolen string
		var accounts []string
		edit(t, ensure(t, path), func(d *keydir.Dir) {
			stolen = d.SignerKey()
			must.OK(d.SetRoot(must.Get(nkeys.CreateOperator()), start()))
			for _, space := range []string{"main", "other"} {
				a, _, err := d.EnsureAccount(spec(space, ""))
				must.OK(err)
				accounts = append(accounts, a.Public)
			}
			_, _, err := d.WriteServerConfig(keydir.ServerOptions{MaxPayload: 2 << 20})
			must.OK(err)
		})
		if d := open(t, path); !d.RootOffline() || d.SignerKey() != stolen || d.OperatorKey() == stolen {
			t.Fatalf("got operator %s with the signer %s, want another operator with %s", d.OperatorKey(), d.SignerKey(), stolen)
		}
		killed = errors.Is(rotateOperator(t, path, func(string) error {
			if writes++; writes == kill {
				return errKilled
			}
			return nil
		}), errKilled)
		wantAccepted(t, path, kill)
		if d := open(t, path); d.OneOperatorKey() && d.SignerKey() == stolen {
			t.Fatalf("killed after write %d: the next --take-root would keep the stolen key", kill)
		}
		if killed {
			must.OK(rotateOperator(t, path, nil))
		}
		wantOperator(t, path, stolen, accounts)
	}
}
