package aeptest

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// entry is a static token in the logins file, with its rule. params is a YAML map without its braces.
type entry struct{ name, profile, params, more string }

func (s *Space) addUsual() {
	const (
		emits   = "emits: [{capture: full}]"
		answers = "views: [{capture: redacted, history: true}], commands: [{verbs: [respond, cancel, rules]}]"
	)
	s.logins = []entry{
		{name: "coder", profile: "emitter", params: emits},
		{name: "deployer", profile: "emitter", params: emits},
		{name: "viewer", profile: "consumer", params: "views: [{capture: metadata, history: true}]"},
		{name: "reader", profile: "consumer", params: "views: [{capture: redacted, history: true}]"},
		{name: "on-call", profile: "controller", params: answers},
		{name: "db-owner", profile: "controller", params: answers},
		{name: "all", profile: "controller", params: emits + ", views: [{capture: full, history: true}], commands: [{verbs: [any]}]"},
	}
	s.change(func() {})
}

// Token returns the token of a login, even of a revoked one. A login's name is also its party. A new space has these logins:
//
//	coder, deployer    emitters, up to full
//	viewer, reader     consumers of everything, at metadata and at redacted
//	on-call, db-owner  controllers that see everything at redacted, and may answer, cancel and make rules for everybody
//	all                a controller that emits, sees everything at full, and may send any command
func (s *Space) Token(name string) string {
	s.t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.tokens[name] == "" {
		s.t.Fatalf("the space has no login %s", name)
	}
	return s.tokens[name]
}

// Add adds a login, or changes the one of that name, and returns its token. Every instance has applied it when Add returns.
// params are the profile's parameters other than party, as a YAML map without braces: "views: [{party: coder, capture: full}]".
// more are further keys of the rule, such as "lifetime: 2s".
func (s *Space) Add(name, profile, params string, more ...string) string {
	s.t.Helper()
	s.change(func() {
		s.remove(name)
		s.logins = append(s.logins, entry{name, profile, params, strings.Join(more, ", ")})
	})
	return s.Token(name)
}

// Revoke removes a login from the file. Every instance has revoked it when Revoke returns.
func (s *Space) Revoke(name string) {
	s.t.Helper()
	s.change(func() { s.remove(name) })
}

// ForgetToken makes the next Add of this name create a new token.
func (s *Space) ForgetToken(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.tokens, name)
}

// AddIssuer adds an issuer and a rule for it, each as one line of YAML in flow style.
func (s *Space) AddIssuer(name, issuer, rule string) {
	s.t.Helper()
	s.change(func() {
		s.issuers += "  " + name + ": " + issuer + "\n"
		s.rules += "- " + rule + "\n"
	})
}

func (s *Space) remove(name string) {
	s.logins = slices.DeleteFunc(s.logins, func(e entry) bool { return e.name == name })
}

func (s *Space) change(edit func()) {
	s.t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	edit()
	var bearers, rules strings.Builder
	for n, e := range s.logins {
		if s.tokens[e.name] == "" {
			s.tokens[e.name] = rand.Text()
		}
		fmt.Fprintf(&bearers, "    - {name: %q, sha256: \"%x\"}\n", e.name, sha256.Sum256([]byte(s.tokens[e.name])))
		party := e.name
		if strings.Contains(e.more, "must:") {
			party = "{sub}" // cotalctl login revoke finds the entry only if its key and the party come from the same claim
		}
		fmt.Fprintf(&rules, "- {id: R%d, issuer: site, when: {sub: %q}, profile: %s, params: {party: %q, %s}, %s}\n",
			n, e.name, e.profile, party, e.params, e.more)
	}
	text := fmt.Sprintf("logins: aep-0.1\nspace: %s\nreader: login-reader\nissuers:\n%s  site:\n    bearers:\n%srules:\n%s%s",
		Name, s.issuers, &bearers, s.rules, &rules)
	natstest.OK(s.t, files.Replace(s.LoginsFile, []byte(text)))
	for _, i := range s.instances {
		natstest.OK(s.t, i.Reload())
	}
}
