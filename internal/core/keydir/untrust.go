package keydir

import (
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
)

// untrust removes the keys in s.Untrust from the claims. It refuses keys that the directory needs.
func (s AccountSpec) untrust(c *jwt.AccountClaims, keys accountKeys) error {
	for _, key := range s.Untrust {
		inRotation := s.Rotation != nil && (key == s.Rotation.Old || key == s.Rotation.New)
		switch {
		case !nkeys.IsValidPublicAccountKey(key): // do not print it: it may be a seed
			return fmt.Errorf("account %s: the key to remove is not a public signing key", c.Name)
		case key == keys.Identity:
			return fmt.Errorf("account %s: %s is its identity key, which cannot be removed", c.Name, key)
		case key == keys.Signing, inRotation:
			return exit.WithHint(fmt.Errorf("account %s: %s is the signing key of this directory", c.Name, key), "replace it: cotalctl rotate signing-key")
		}
		delete(c.SigningKeys, key)
	}
	return nil
}

// checkStillUntrusted fails if s.Claims has put back a key from s.Untrust. Every later command would put that key back too.
func (s AccountSpec) checkStillUntrusted(c *jwt.AccountClaims) error {
	for _, key := range s.Untrust {
		if c.SigningKeys.Contains(key) {
			return exit.WithHint(fmt.Errorf("account %s: %s is a scoped key of the space", c.Name, key), "remove it: cotalctl deprovision scoped NAME")
		}
	}
	return nil
}

// withUntrusted adds the keys in s.Untrust to the removed positions, so that they stay removed.
func (s AccountSpec) withUntrusted(removed []string) []string {
	out := slices.Clone(removed)
	for _, key := range s.Untrust {
		out = append(out, position{claim: signingKeys, name: key}.String())
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// recordUntrusted records the keys as removed even if the account lacks them, because a writer with an older copy may bring them back.
func (d *Dir) recordUntrusted(s AccountSpec, a *Account) error {
	removed := s.withUntrusted(a.state.Removed)
	if len(removed) == len(a.state.Removed) {
		return nil
	}
	a.state.Removed = removed
	return d.writeJSON(mergedRel(a.Space, a.Account), mergeRecord{mergeState: a.state})
}

// untrustedTag is the prefix of a tag that names a signing key which another program added and a directory removed. The tag keeps copies of the
// directory from bringing the key back. Tags are lower case.
const untrustedTag = "cotalctl-untrusted:"

// untrustedKey returns the signing key that an entry names if the entry is an untrusted tag, and otherwise "".
func untrustedKey(p position) string {
	if key, is := strings.CutPrefix(p.name, untrustedTag); is && p.claim == tags {
		return strings.ToUpper(key)
	}
	return ""
}

// markUntrusted copies the untrusted tags of all versions to e. It also adds such a tag for each of keys that some version still trusts.
func (e entries) markUntrusted(keys []string, versions ...entries) {
	for _, version := range versions {
		for p, value := range version {
			if untrustedKey(p) != "" {
				e[p] = value
			} else if p.claim == signingKeys && slices.Contains(keys, p.name) {
				tag := untrustedTag + strings.ToLower(p.name)
				e[position{claim: tags, name: tag}] = tag
			}
		}
	}
}

// joinUntrusted puts into m.next the untrusted tags of last (the directory's JWT) and of the servers, and a tag for each key in untrust that they
// still list. It adds the keys of all these tags to m.removed, so the merge drops them unless the directory's own claims have them.
func (m *threeWay) joinUntrusted(untrust []string, last entries) {
	m.next.markUntrusted(untrust, last, m.onServers)
	for p := range m.next {
		if key := untrustedKey(p); key != "" {
			m.removed = append(m.removed, position{claim: signingKeys, name: key}.String())
		}
	}
}

// removeUntrusted removes from e the given signing keys, and the keys that any of the account's JWTs tags as untrusted.
func (e entries) removeUntrusted(keys []string, tokens ...string) error {
	for _, token := range tokens {
		version, err := tokenEntries(token)
		if err != nil {
			return err
		}
		e.markUntrusted(keys, version)
	}
	for p := range e {
		if key := untrustedKey(p); key != "" {
			delete(e, position{claim: signingKeys, name: key})
		}
	}
	return nil
}
