//go:build integration && clients && linux

package signers_test

import (
	"crypto/ed25519"
	"encoding/base64"
	"encoding/hex"
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"

	"filippo.io/age"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/core/space/backup"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/sshagent"
)

var (
	signingSeed = regexp.MustCompile(`S[OA][A-Z2-7]{56}`)
	jsonBytes   = regexp.MustCompile(`"([A-Za-z0-9+/]{40,}=*)"`)
)

// forms returns the texts by which a seed could be written: raw or as an nkey, and each of those in hex and base64.
func forms(key ed25519.PrivateKey) (all []string) {
	raw := key.Seed()
	for _, seed := range [][]byte{raw, must.Get(nkeys.EncodeSeed(nkeys.PrefixByteOperator, raw)), must.Get(nkeys.EncodeSeed(nkeys.PrefixByteAccount, raw))} {
		all = append(all, string(seed), hex.EncodeToString(seed), strings.ToUpper(hex.EncodeToString(seed)))
		for skip := range 3 { // in a longer text, a seed can begin at any of three offsets
			part := seed[skip : skip+(len(seed)-skip)/3*3]
			all = append(all, base64.StdEncoding.EncodeToString(part), base64.URLEncoding.EncodeToString(part))
		}
	}
	return all
}

// withSeeds returns the places that have the seed of one of the keys in any form, or that of any operator or account as an nkey.
func withSeeds(places map[string]string, keys sshagent.Keys) (found []string) {
	var needles []string
	for _, key := range keys {
		needles = append(needles, forms(key)...)
	}
	for place, text := range places {
		for _, match := range jsonBytes.FindAllStringSubmatch(text, -1) {
			decoded, _ := base64.StdEncoding.DecodeString(match[1]) // other text gives a part, or nothing
			text += "\n" + string(decoded)
		}
		if slices.ContainsFunc(signingSeed.FindAllString(text, -1), isSeed) || hasSeed(text, needles) {
			found = append(found, place)
		}
	}
	slices.Sort(found)
	return found
}

func hasSeed(text string, forms []string) bool {
	return slices.ContainsFunc(forms, func(form string) bool { return strings.Contains(text, form) })
}

func isSeed(text string) bool {
	_, _, err := nkeys.DecodeSeed([]byte(text))
	return err == nil
}

// backUp writes a backup of a space into the folder backups.
func (s *site) backUp(space string, patterns ...string) {
	s.t.Helper()
	s.write(space+".pub", s.run(0, "space key "+space+".key"))
	s.run(0, "space backup "+space+" --to backups --recipient "+space+".pub", patterns...)
}

// decrypted returns the parts of the backup that backUp has written.
func (s *site) decrypted(space string) map[string]string {
	ctx, parts := s.t.Context(), map[string]string{}
	r := natstest.Must(backup.Find(ctx, must.Get(backup.Open(s.path("backups"))), space, ""))(s.t)
	natstest.OK(s.t, r.Unlock(ctx, must.Get(age.ParseIdentities(strings.NewReader(s.read(space+".key"))))))
	for _, part := range r.Manifest.Parts {
		plain := natstest.Must(r.Part(ctx, part.Name))(s.t)
		parts[part.Name] = string(must.Get(io.ReadAll(plain)))
		plain.Close()
	}
	return parts
}

// places returns what a search for seeds must read, by kind. The backups of the spaces must exist.
func (s *site) places(spaces ...string) map[string]map[string]string {
	all := map[string]map[string]string{"directory": s.directory(), "all files": filesBelow(s.root), "output": {"all commands": string(s.log)}}
	for _, space := range spaces {
		all["backup of "+space] = s.decrypted(space)
	}
	return all
}

// The control for every search that finds nothing.
func TestSearchFindsTheSeedsOfFiles(t *testing.T) {
	onEachKind(t, func(t *testing.T, s *site) {
		s.begin("")
		s.backUp("shop")
		var keys sshagent.Keys
		for path, text := range s.directory() {
			if _, raw, err := nkeys.DecodeSeed([]byte(strings.TrimSpace(text))); err == nil && strings.HasPrefix(path, "keys/") {
				keys = append(keys, ed25519.NewKeyFromSeed(raw))
			}
		}
		places := s.places("shop")
		if got := withSeeds(places["directory"], keys); len(got) != first || len(keys) != first {
			t.Errorf("got %d keys, and seeds in %q, want %d of each", len(keys), got, first)
		}
		if withSeeds(places["backup of shop"], keys) == nil || withSeeds(places["backup of shop"], nil) == nil {
			t.Error("the search finds no seed in the backup")
		}
	})
}

func TestSearchFindsEachForm(t *testing.T) {
	t.Parallel()
	keys := sshagent.NewKeys(1)
	raw := string(keys[0].Seed())
	for _, seed := range []string{raw, string(must.Get(nkeys.EncodeSeed(nkeys.PrefixByteAccount, []byte(raw))))} {
		for _, before := range []string{"", "a", "ab"} {
			text := []byte(before + seed + "\n")
			places := map[string]string{"plain": string(text), "hex": hex.EncodeToString(text), "base64": base64.StdEncoding.EncodeToString(text),
				"base64url": base64.RawURLEncoding.EncodeToString(text)}
			if got := withSeeds(places, keys); len(got) != len(places) {
				t.Errorf("a seed of %d bytes after %q is only found as %q", len(seed), before, got)
			}
		}
	}
}
