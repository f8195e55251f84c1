package keydir_test

import (
	"crypto"
	"crypto/ed25519"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/signer"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/sshagent"
)

// lentKeys makes n keys that can sign until the test ends.
func lentKeys(t *testing.T, n int) []ed25519.PublicKey {
	keys := sshagent.NewKeys(n)
	var signers []crypto.Signer
	for _, key := range keys {
		signers = append(signers, key)
	}
	t.Cleanup(signer.Lend(signers, keys.Public()))
	return keys.Public()
}

// withAgent makes a directory that takes every kind of key from these.
func withAgent(t *testing.T, keys []ed25519.PublicKey) string {
	t.Helper()
	path, o := fresh(t), options()
	o = keydir.Offer{Keys: keys, For: keydir.Kinds}.In(o)
	if _, _, err := keydir.Ensure(t.Context(), path, o); err != nil {
		t.Fatal(err)
	}
	return path
}

func offer(t *testing.T, path string, o keydir.Offer) {
	t.Helper()
	edit(t, open(t, path), func(d *keydir.Dir) { must.Get(keydir.Accept(d, o, false)) })
}

func addAccount(t *testing.T, path, space string, wrote func(string) error) (a *keydir.Account, err error) {
	t.Helper()
	edit(t, open(t, path), func(d *keydir.Dir) {
		d.Observe(wrote)
		a, _, err = d.EnsureAccount(spec(space, ""))
	})
	return a, err
}

// indexes returns the place of each nkey among keys, or -1.
func indexes(keys []ed25519.PublicKey, public ...string) (found []int) {
	for _, nkey := range public {
		raw := ed25519.PublicKey(must.Get(nkeys.Decode(nkeys.Prefix(nkey), []byte(nkey))))
		found = append(found, slices.IndexFunc(keys, func(k ed25519.PublicKey) bool { return k.Equal(raw) }))
	}
	return found
}

// seedFiles counts the files of keys that are no references.
func seedFiles(t *testing.T, path string) (n int) {
	for name, text := range tree(t, path) {
		if strings.HasSuffix(name, ".nk") && !signer.IsReference([]byte(text)) {
			n++
		}
	}
	return n
}

func wantUsedUp(t *testing.T, err error) {
	t.Helper()
	if coded, _ := errors.AsType[*exit.Error](err); coded == nil || coded.Code != exit.CodeFindings || !strings.Contains(err.Error(), "spare key") {
		t.Fatalf("got %v, want a refusal for the lack of spare keys", err)
	}
}

func TestNoKeyIsDrawnTwice(t *testing.T) {
	t.Parallel()
	keys := lentKeys(t, 7)
	path := withAgent(t, slices.Concat(keys[:5], keys[:5]))
	a := must.Get(addAccount(t, path, "a", nil))
	offer(t, path, keydir.Offer{Keys: keys[:5]})
	b := must.Get(addAccount(t, path, "b", nil))
	offer(t, path, keydir.Offer{Keys: keys[:5]})
	_, err := addAccount(t, path, "c", nil)
	wantUsedUp(t, err)

	offer(t, path, keydir.Offer{Keys: keys})
	c := must.Get(addAccount(t, path, "c", nil))
	got := indexes(keys, open(t, path).OperatorKey(), a.Public, a.Signing, b.Public, b.Signing, c.Public, c.Signing)
	if diff := cmp.Diff([]int{0, 1, 2, 3, 4, 5, 6}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestRetiredKeyIsNotDrawnAgain(t *testing.T) {
	t.Parallel()
	keys := lentKeys(t, 4)
	path := withAgent(t, keys[:2])
	must.OK(rotateOperator(t, path, nil))
	offer(t, path, keydir.Offer{Keys: keys[:2]})
	wantUsedUp(t, rotateOperator(t, path, nil))

	// Nor does it come back as another kind of key.
	offer(t, path, keydir.Offer{Keys: keys[:3]})
	_, err := addAccount(t, path, "a", nil)
	wantUsedUp(t, err)
	offer(t, path, keydir.Offer{Keys: keys})
	a := must.Get(addAccount(t, path, "a", nil))
	if diff := cmp.Diff([]int{1, 2, 3}, indexes(keys, open(t, path).OperatorKey(), a.Public, a.Signing)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// After a kill at any write, the next run needs no more keys, and no key is free that the account has.
func TestKilledRunLosesNoKey(t *testing.T) {
	t.Parallel()
	keys, kills := lentKeys(t, 3), 0
	for kill := 1; kills == kill-1; kill++ {
		path, writes := withAgent(t, keys), 0
		_, err := addAccount(t, path, "a", func(string) error {
			if writes++; writes == kill {
				return errKilled
			}
			return nil
		})
		if errors.Is(err, errKilled) {
			kills++
		}
		a, err := addAccount(t, path, "a", nil)
		if err != nil {
			t.Fatalf("killed after write %d: %v", kill, err)
		}
		if diff := cmp.Diff([]int{1, 2}, slices.Sorted(slices.Values(indexes(keys, a.Public, a.Signing)))); diff != "" {
			t.Errorf("killed after write %d (-want +got):\n%s", kill, diff)
		}
		_, err = addAccount(t, path, "b", nil)
		wantUsedUp(t, err)
	}
	if kills < 5 { // two references, each with agent.json, and the JWT
		t.Errorf("%d kills, want at least 5", kills)
	}
}

func TestNoFallbackToAFile(t *testing.T) {
	t.Setenv("SSH_AUTH_SOCK", "")
	for _, c := range []struct {
		name    string
		offer   keydir.Offer
		refusal string
		seeds   int
	}{
		{"no spare key", keydir.Offer{}, "spare key", 0},
		{"one spare key of two", keydir.Offer{Keys: lentKeys(t, 1)}, "spare key", 0},
		{"keys that no agent has are not remembered", keydir.Offer{Keys: sshagent.NewKeys(2).Public()}, "spare key", 0},
		{"two spare keys", keydir.Offer{Keys: lentKeys(t, 2)}, "", 0},
		{"only the account's own key", keydir.Offer{Keys: lentKeys(t, 1), For: []string{keydir.ForAccounts}}, "", 1},
		{"none", keydir.Offer{For: []string{}}, "", 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			path := withAgent(t, lentKeys(t, 1))
			offer(t, path, c.offer)
			before := tree(t, path)
			_, err := addAccount(t, path, "a", nil)
			if (err == nil) != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
				t.Fatalf("got %v, want %q", err, c.refusal)
			}
			if diff := cmp.Diff(before, tree(t, path)); err != nil && diff != "" {
				t.Errorf("the refusal has changed the directory (-before +after):\n%s", diff)
			}
			if got := seedFiles(t, path); got != c.seeds {
				t.Errorf("got %d seeds, want %d", got, c.seeds)
			}
		})
	}
}

func TestReferenceToAnotherKeyIsDamage(t *testing.T) {
	t.Parallel()
	keys := lentKeys(t, 2)
	path := withAgent(t, keys)
	must.Get(open(t, path).OperatorSigner())
	file := must.Get(filepath.Glob(filepath.Join(path, "keys", "keys", "O", "*", "*.nk")))[0]
	must.OK(os.WriteFile(file, must.Get(signer.New(nkeys.PrefixByteOperator, keys[1])).Reference(), 0o600))
	d, err := keydir.Open(path)
	if err == nil {
		_, err = d.OperatorSigner()
	}
	if err == nil || !strings.Contains(err.Error(), "it refers to another key than "+signer.Fingerprint(keys[0])) {
		t.Errorf("got %v, want an error about the reference", err)
	}
}

func TestSizeOfAnAccount(t *testing.T) {
	t.Parallel()
	keys := lentKeys(t, 1)
	files, token, agent := ensure(t, fresh(t)).Path(), withAgent(t, keys), withAgent(t, keys)
	offer(t, agent, keydir.Offer{Limit: signer.AgentLimit})
	for _, c := range []struct {
		name, path        string
		size, revocations int
		refused           bool
	}{
		{"room for 32 revocations", token, 6900, 0, false},
		{"no room for them", token, 7100, 0, true},
		{"room for the other 16", token, 8400, 16, false},
		{"no room for the other 16", token, 8600, 16, true},
		{"at the limit with 32", token, 10_000, 32, false},
		{"over the limit with 32", token, 10_001, 32, true},
		{"over the limit with more", token, 10_001, 100, true},
		{"within a declared limit", agent, 256_900, 0, false},
		{"over a declared limit", agent, 257_100, 0, true},
		{"a file has no limit", files, 900_000, 0, false},
	} {
		err := open(t, c.path).CheckSigner("shop", c.size, c.revocations)
		if diff := cmp.Diff([]bool{c.refused, c.refused}, []bool{err != nil, errors.Is(err, keydir.ErrTooLarge)}); diff != "" {
			t.Errorf("%s: got %v (-want +got):\n%s", c.name, err, diff)
		}
	}
}
