//go:build mutants

package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

var storeKinds = []string{"stream", "bucket"}

// These are not taken from the invariants, which they test.
var (
	unsafeIfClosed = []string{"allow_rollup_hdrs: true, deny_purge: false", "allow_msg_ttl: true", "allow_atomic: true", "allow_msg_counter: true",
		"allow_direct: true", "storage: memory", "deny_delete: false", "no_ack: true", "protect: [subjects]"}
	unsafeInAuthority = []string{"deny_purge: false", "max_msgs: 1000", "max_bytes: 1MiB", "update: true"}
	agingOf           = map[string]string{"stream": "max_age: 1h", "bucket": "ttl: 1h"}
)

// addedStore is a new store, whose id is that of the addition, and the profile that owns it, if any.
type addedStore struct {
	*addition
	kind, account, owner string
	unread               bool // its owner only writes
}

func (g *generator) newStore(kind, account string) addedStore {
	a := g.begin()
	return addedStore{a, kind, account, a.profile(contract.TrustSinglePurpose, account), false}
}

func (s addedStore) declareStore(fields ...string) string {
	if s.kind == "stream" {
		fields = append(fields, `subjects: ["`+s.rail()+`.>"]`)
	}
	return s.declare(s.kind+"s", s.id, append(fields, `name: "cotal_`+s.id+`_{space}"`, "account: "+s.account)...)
}

func (s addedStore) declareOwned(fields ...string) string {
	owners := s.g.ownedBy(s.owner)
	if s.unread {
		owners = strings.Replace(owners, "read: ["+s.owner+", ", "read: [", 1)
		owners = strings.Replace(owners, "read: ["+s.owner+"]", "read: []", 1)
	}
	if len(s.g.unlimited) > 0 {
		owners += ", " + contract.VerbAny + ": [" + strings.Join(s.g.unlimited, ", ") + "]"
	}
	return s.declareStore(append(fields, "owners: {"+owners+"}")...)
}

func (s addedStore) write() string {
	if s.kind == "bucket" {
		return "kv: {bucket: " + s.id + ", put: x}" + s.g.residuals
	}
	return `publish: "` + s.rail() + `.x", account: ` + s.account + s.g.residuals
}

func (s addedStore) read() string {
	return fmt.Sprintf("read: {%s: %s, how: msg-get, why: fencing}", s.kind, s.id) + s.g.residuals
}

func (s addedStore) consumer() string {
	return s.declare("consumers", s.id+"D",
		"name: "+s.id, "stream: "+s.id, `filter: "`+s.rail()+`.x"`, "ack: explicit, max_deliver: -1, unique: literal")
}

// stores returns the mutants with a new stream or bucket in each account.
func (g *generator) stores() (all []*addition) {
	for _, account := range g.placed.Accounts {
		for _, kind := range storeKinds {
			s := g.newStore(kind, account)
			all = append(all, s.mutant("store-unowned", s.declareStore("closed: true"), g.gap(checks.UnownedStore)))
			all = append(all, g.strangers(kind, account)...)
			if g.Strict { // the other contracts set no limits for the owners and settings of a new store
				all = slices.Concat(all, g.untrustedOwners(kind, account), g.unsafeSettings(kind, account))
			}
		}
		if len(g.unlimited) == 0 {
			s := g.newStore("stream", account)
			s.declareOwned("closed: true")
			all = append(all, s.mutant("consumer-uncreated", s.consumer(), g.gap(checks.NoCreator)))
		}
	}
	return all
}

// written returns the profiles of the contract's text that a row can give more.
func (g *generator) written() []*contract.Profile {
	return slices.DeleteFunc(sorted.Values(g.Profiles), func(p *contract.Profile) bool { return p.Builtin || slices.Contains(g.unlimited, p.Name) })
}

// strangers lets each existing profile of an account write and read a new store there.
func (g *generator) strangers(kind, account string) (all []*addition) {
	s := g.newStore(kind, account)
	owners := errorOf("OWN-" + strings.ToUpper(s.declareOwned("closed: true")))
	all = append(all, s.mutant("store-other-writer", s.row(s.profile(contract.TrustSinglePurpose, account), s.write()), owners))
	for _, p := range g.written() {
		if g.placed.Account(p.Name, p.Home) == account {
			writer, reader := g.begin(), g.begin()
			all = append(all, writer.mutant("store-other-writer", writer.row(p.Name, s.write()), owners),
				reader.mutant("store-other-reader", reader.row(p.Name, s.read()), owners))
		}
	}
	return all
}

// untrustedOwners declares a new untrusted profile as the owner of a closed store, and lets it write or read.
func (g *generator) untrustedOwners(kind, account string) (all []*addition) {
	for _, operation := range []func(addedStore) string{addedStore.write, addedStore.read} {
		s := addedStore{addition: g.begin(), kind: kind, account: account}
		s.owner = s.profile(contract.TrustUntrusted, g.placed.Accounts[0])
		s.declareOwned("closed: true")
		all = append(all, s.mutant("store-untrusted-owner", s.row(s.owner, operation(s)), anyGuard))
	}
	return all
}

func (g *generator) unsafeSettings(kind, account string) (all []*addition) {
	add := func(fields ...string) {
		s := addedStore{addition: g.begin(), kind: kind, account: account}
		all = append(all, s.mutant("store-unsafe-setting", s.declareOwned(fields...), anyGuard))
	}
	settings := unsafeIfClosed
	if g.isAuthority(account) {
		settings = slices.Concat(settings, unsafeInAuthority, []string{agingOf[kind]})
		add("closed: false")
	}
	for _, setting := range settings {
		add("closed: true", setting)
	}
	return all
}

// isAuthority reports whether an account has no untrusted profile.
func (g *generator) isAuthority(account string) bool {
	return !slices.ContainsFunc(g.written(), func(p *contract.Profile) bool {
		return p.Trust == contract.TrustUntrusted && g.placed.Account(p.Name, p.Home) == account
	})
}
