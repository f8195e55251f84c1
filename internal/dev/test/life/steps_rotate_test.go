//go:build integration && long && linux

package life_test

import (
	"fmt"
	"strings"
)

const (
	systemLifetime = 30 * day
	rescueLifetime = 5 * year
)

var systemKinds = []kind{{"rotate-system", 1, allServers, nil, (*world).rotateSystem}}

var keyKinds = []kind{
	{"rotate-key", 2, allServers, nil, (*world).rotateKey},
	{"remove-old-key", 2, allServers, nil, (*world).removeOldKey},
	{"take-root", 2, allServers, nil, (*world).takeRoot},
}

// rotateSystem replaces the system credentials. That locks out the copy of the directory.
func (w *world) rotateSystem(string) error {
	w.renewed, w.copied, w.systemReplaced = w.clock.now(), nil, true
	return w.mustWork("rotate", "system")
}

func (w *world) rotateKey(string) error {
	if w.directory.key != w.directory.oldKey {
		return nil
	}
	w.keys++
	w.directory.key, w.behind = w.keys, yes
	return w.mustWork("rotate", "signing-key")
}

func (w *world) removeOldKey(string) error {
	old := w.directory.oldKey
	if old == w.directory.key {
		return nil
	}
	w.directory.oldKey, w.behind = w.directory.key, yes
	w.markRevoked(func(c *credential) bool { return c.signingKey == old })
	return w.mustWork("rotate", "signing-key", "--remove-old", "--abandon")
}

// takeRoot takes the operator's root key offline. The first time, the servers keep running. Later it replaces the signing key too, which
// needs a restart and makes the copy of the directory useless.
func (w *world) takeRoot(string) error {
	first := !w.directory.rootOffline
	r := w.online("rotate", "operator", "--take-root", fmt.Sprintf("../root-%d.nk", len(w.steps)))
	if err := r.expect(no); err != nil {
		return err
	}
	if strings.Contains(r.stdout+r.stderr, "need no restart") != first {
		return fault{"rotate operator is wrong about whether the servers need a restart", r.stdout + r.stderr}
	}
	if w.directory.rootOffline = true; first {
		return nil
	}
	w.copied = nil
	for _, s := range w.servers {
		s.kill()
	}
	return w.installServers()
}
