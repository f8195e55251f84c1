package keydir

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"
)

// ScopedKey is a signing key whose scope gives its users their permissions. The scope is a profile's template with some parameters fixed.
type ScopedKey struct {
	Name    string         `yaml:"name"`
	Profile string         `yaml:"profile"`
	Account string         `yaml:"account"` // the account's name in the topology
	Key     string         `yaml:"key"`     // a public key
	Params  map[string]any `yaml:"params,omitempty"`
}

// ScopedKey returns the space's scoped signing key with this name, and whether there is one.
func (s SpaceInfo) ScopedKey(name string) (ScopedKey, bool) {
	i := slices.IndexFunc(s.Scoped, func(k ScopedKey) bool { return k.Name == name })
	if i < 0 {
		return ScopedKey{}, false
	}
	return s.Scoped[i], true
}

// WithScoped returns the record with the named scoped key replaced by key, or removed if key is nil.
func (s SpaceInfo) WithScoped(name string, key *ScopedKey) SpaceInfo {
	s.Scoped = slices.DeleteFunc(slices.Clone(s.Scoped), func(k ScopedKey) bool { return k.Name == name })
	if key != nil {
		s.Scoped = append(s.Scoped, *key)
		slices.SortFunc(s.Scoped, func(a, b ScopedKey) int { return strings.Compare(a.Name, b.Name) })
	}
	return s
}

func checkScoped(keys []ScopedKey) error {
	var errs []error
	seen := map[string]bool{}
	for _, k := range keys {
		errs = append(errs, checkName("scoped key", k.Name))
		if k.Profile == "" || k.Account == "" {
			errs = append(errs, fmt.Errorf("scoped key %q needs a profile and an account", k.Name))
		}
		if !nkeys.IsValidPublicAccountKey(k.Key) {
			errs = append(errs, fmt.Errorf("scoped key %q: %q is not a public account key", k.Name, k.Key))
		}
		if seen[k.Name] {
			errs = append(errs, fmt.Errorf("scoped key %q is listed twice", k.Name))
		}
		seen[k.Name] = true
	}
	return errors.Join(errs...)
}

// ScopedSigner returns a scoped signing key, its account and its scope. The caller wipes the key.
func (d *Dir) ScopedSigner(space, account, public string) (nkeys.KeyPair, *Account, *jwt.UserScope, error) {
	a, err := d.Account(space, account)
	if err != nil {
		return nil, nil, nil, err
	}
	scope, _ := a.Claims.SigningKeys.GetScope(public)
	us, ok := scope.(*jwt.UserScope)
	if !ok {
		return nil, nil, nil, fmt.Errorf("account %s: scoped signing key %s: %w", a.Name, public, ErrNotFound)
	}
	key, err := d.key(public)
	if err != nil {
		return nil, nil, nil, fmt.Errorf("scoped signing key of account %s: %w", a.Name, err)
	}
	return key, a, us, nil
}
