//go:build integration && unix

// Package issuers has the suites of guarantees 1, 5 and 7 for each way in which a user gets a login: mint, listed users, the callout in
// both modes, and the plane.
//
// The suites are in suite_*_test.go, and the issuers in issuer_*_test.go. What all issuers share is in site_*_test.go: a working directory,
// its contract, its servers and their clients. The other files test what only one issuer has.
package issuers

import (
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/guarantee"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/login/identity/local"
)

// issuer is what differs between the paths.
type issuer interface {
	// deploy brings the site from its contract file to running servers and processes.
	deploy()
	// admit gives a person a way to log in. A second call for the same id issues another credential, if the issuer has any.
	admit(id string) *person
	// revoke locks a person out by name. remove does so in the issuer's other way.
	revoke(p *person) outcome
	remove(p *person) outcome
	// revokeAll revokes the static credentials, and with them those of the issuer's own processes.
	revokeAll() outcome
	// apply brings the contract file into force.
	apply() outcome
	doctor() outcome
	// serve starts the issuer's process, if it has one.
	serve()
	// serveAlone starts what a server needs that cannot reach that process.
	serveAlone(url string)
	// replica copies the issuer's files as they are now. start runs another instance on the copy.
	replica() (start func())
}

// setup says what a check needs. An issuer ignores what it does not have.
type setup struct {
	topology   topology
	matrix     bool // the contract is Cotal's matrix, and not a policy; a plane always has that
	narrow     bool // the contract starts without the extra grant
	entries    bool // the callout's rule requires a key-value entry
	provider   bool // people log in with the tokens of an identity provider
	tokensOnly bool // the plane hands out nothing before a person logs in
	services   bool // the plane runs with the services, which the doctor expects, and which take long to start
	noReload   bool // the callout does not get changed files
}

// harness is an issuer on its site.
type harness struct {
	*site
	issuer
}

type (
	check = guarantee.Check[harness]
	suite = guarantee.Suite[harness]
)

const (
	byMint     = "mint"
	byList     = "listed users"
	byOperator = "callout (operator mode)"
	byConf     = "callout (--conf)"
	byPlane    = "plane"
)

var paths = []guarantee.Path[harness]{
	pathOf(byMint, func(s *site) issuer { return minter{directory{s}} }),
	pathOf(byList, func(s *site) issuer { return lister{directory{s}, map[string]bool{}} }),
	pathOf(byOperator, newOperatorCallout),
	pathOf(byConf, newConfCallout),
	pathOf(byPlane, func(s *site) issuer { return &authority{directory: directory{s}} }),
}

func pathOf(name string, open func(*site) issuer) guarantee.Path[harness] {
	return guarantee.Path[harness]{Name: name, Open: func(t *testing.T) harness {
		s := newSite(t)
		return harness{s, open(s)}
	}}
}

var (
	withoutProcess   = guarantee.On("no process issues logins", byMint, byList)
	withoutDirectory = guarantee.On("it has no space directory", byConf)
	withoutMatrix    = guarantee.On("it needs a policy", byList, byConf)
	withoutOwnRules  = guarantee.On("it has no logins file to edit", byMint, byList, byPlane)
)

// start is the first step of each check.
func (h harness) start(needs setup) {
	h.setup = needs
	if needs.provider {
		h.sso = natstest.Must(local.Start())(h.t)
		h.t.Cleanup(h.sso.Close)
	}
	h.deploy()
}

// restartIssuer makes the issuer read all its files again.
func (h harness) restartIssuer() {
	h.stopProcesses()
	h.serve()
}

func TestPage(t *testing.T) {
	suites := []suite{appliedSuite()}
	for _, shape := range topologies {
		suites = append(suites, revokedSuite(shape))
	}
	guarantee.CheckPage(t, "Issuers", paths, append(suites, fitSuite())...)
}
