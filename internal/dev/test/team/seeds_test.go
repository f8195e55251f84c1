//go:build integration && clients && linux

package team_test

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

var (
	anyNkeySeed = regexp.MustCompile(`S[OAUNCX][A-Z2-7]{56}`)
	anyAgeKey   = regexp.MustCompile(`AGE-SECRET-KEY-[A-Z0-9-]{50,}`)
	rosterSeed  = regexp.MustCompile(`"seed":\s*"([^"]+)"`)
)

// seedSearch has the secrets of a state, each in several encodings.
type seedSearch struct {
	needles map[string]bool
	kinds   map[string]bool // where they came from
}

// learn adds the seeds that the state has now. Their copy is outside the team's root.
func (s seedSearch) learn(c *clone) {
	plain := c.t.TempDir()
	c.sh(0, "cotalctl state run -- cp -a . "+plain)
	add := func(kind string, raw []byte) {
		s.kinds[kind] = true
		for _, form := range []string{string(raw), hex.EncodeToString(raw), base64.RawStdEncoding.EncodeToString(raw), base64.RawURLEncoding.EncodeToString(raw)} {
			s.needles[form] = true
		}
	}
	for _, text := range filesBelow(c.t, plain) {
		for _, seed := range anyNkeySeed.FindAll(text, -1) {
			prefix, raw, err := nkeys.DecodeSeed(seed)
			must.OK(err)
			add(prefix.String(), raw)
			s.needles[base64.RawStdEncoding.EncodeToString(seed[:57])] = true
		}
		for _, match := range rosterSeed.FindAllSubmatch(text, -1) {
			add("roster", must.Get(base64.StdEncoding.DecodeString(string(match[1]))))
		}
	}
}

// in returns the places that have a secret.
func (s seedSearch) in(places map[string][]byte) (found []string) {
	for place, data := range places {
		has := anyNkeySeed.Match(data) || anyAgeKey.Match(data)
		for needle := range s.needles {
			has = has || bytes.Contains(data, []byte(needle))
		}
		if has {
			found = append(found, place)
		}
	}
	slices.Sort(found)
	return found
}

func TestNoSeedOutsideNamedFolders(t *testing.T) {
	onEachStore(t, func(t *testing.T, m *team) {
		first, s := m.begin("alice", "bob", "carol"), seedSearch{map[string]bool{}, map[string]bool{}}
		s.learn(first)
		identity := filepath.Join(m.root, "home", "ci.key")
		c := m.clone().with("COTALCTL_IDENTITY=" + string(must.Get(os.ReadFile(identity)))) // as in a job
		c.commit(policy("alice", "bob", "dave"))
		c.sh(0, applyWithOut+" --renew web.alice -o json; cotalctl mint web --set user=erin --out creds/erin.creds")
		c.sh(0, "cotalctl users -o json; cotalctl audit -v; cotalctl doctor --timeout 30s; cotalctl broker config -o helm; cotalctl state keys")
		c.sh(1, "cotalctl revoke web.nobody")

		places := func() map[string][]byte {
			all := filesBelow(t, m.root)
			for _, repository := range []string{m.origin, first.dir, c.dir} {
				all["the git objects of "+repository] = m.gitOutput(repository, "cat-file --batch-all-objects --batch")
			}
			all["the store"], _ = m.storedObject()
			all["the output of the commands"] = m.log.Bytes()
			return all
		}
		anyBelow := func(paths []string, folder string) bool {
			return slices.ContainsFunc(paths, func(path string) bool { return strings.HasPrefix(path, folder+"/") })
		}
		if !c.killAt(1, "cotalctl revoke web.bob") || !anyBelow(s.in(filesBelow(t, c.tmp)), c.tmp) {
			t.Error("the search finds nothing in what a killed run has left")
		}
		c.resume(applyWithOut)
		s.learn(c)
		if len(s.kinds) != 4 {
			t.Errorf("the state has seeds of %v, want operator, account, user and roster", s.kinds)
		}

		all := places()
		if len(all[filepath.Join(m.root, "nats.conf.log")]) == 0 {
			t.Error("the server has no log to search")
		}
		want := []string{c.path("creds/erin.creds"), c.path("creds/web.alice.creds"), c.path("creds/web.dave.creds"), identity}
		if got := s.in(all); !slices.Equal(got, want) {
			t.Errorf("got secrets in\n%s\nwant them only in\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
		}

		// The control: the search finds an encoded seed in the output, and in a git object that no commit has.
		c.sh(0, "cotalctl state run -- grep -o '\"seed\":[^,]*' dir/spaces/shop/users.json; git hash-object -w creds/erin.creds")
		for _, place := range []string{"the output of the commands", "the git objects of " + c.dir} {
			if !slices.Contains(s.in(places()), place) {
				t.Errorf("the search misses a seed in %s", place)
			}
		}
	})
}
