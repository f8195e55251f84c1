//go:build integration && unix

// Package changes tests the guarantees of provision space, apply, restore and move. Each suite_*_test.go has the checks of one guarantee.
// A check edits a design, and a site writes that as a policy or a contract and runs the command of its path.
package changes

import (
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/guarantee"
)

// The columns of the page.
const (
	onContract = "provision space"
	onDir      = "directory"
	onState    = "shared state"
	onConf     = "--conf"
	onNsc      = "--nsc"
)

var changePaths = []guarantee.Path[*site]{
	pathTo(onContract, contractPath{}),
	pathTo(onDir, dirPath{}),
	pathTo(onState, statePath{}),
	pathTo(onConf, confPath{}),
	pathTo(onNsc, nscPath{}),
}

// changePath is all in which the paths differ.
type changePath interface {
	byHand
	// prepare makes what a server needs before the first change, and returns its configuration.
	prepare(s *site) string
	// files returns a design in the words of the path, by the names of the files.
	files(d design) map[string]any
	// command changes a deployment without asking. target are its flags that name the deployment, and delivery those for credentials.
	command() []string
	target() []string
	delivery() []string
	// patience returns the flags that limit each wait.
	patience(time.Duration) []string
	doctor(s *site) []string
	// issue returns the file of the credential that a user gets now, or "" if it gets none.
	issue(s *site, profile, user string) string
	// issueUnlisted is issue for a user whom no design lists, with a value for the parameter rooms.
	issueUnlisted(s *site, profile, room string) string
	// issueScoped is issue for a credential whose permissions the server holds.
	issueScoped(s *site, profile string) string
	// stranger is another program with all permissions in the first account.
	stranger(s *site) nats.JetStreamContext
}

func pathTo(name string, path changePath) guarantee.Path[*site] {
	return guarantee.Path[*site]{Name: name, Open: func(t *testing.T) *site { return newSite(t, path) }}
}

var listsNoUsers = guarantee.On("a contract lists no users", onContract)

type (
	changeSuite = guarantee.Suite[*site]
	changeCheck = guarantee.Check[*site]
)

func TestPage(t *testing.T) {
	guarantee.CheckPage(t, "Changes", changePaths, enforced, messagesKept, planNames, honestRuns, rightDeployment, fitWorks)
}
