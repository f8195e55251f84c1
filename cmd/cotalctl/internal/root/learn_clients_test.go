//go:build integration && clients

package root_test

import (
	"flag"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

var learnNode = flag.String("node", "node", "Node.js")

func TestLearnedPolicyOfClients(t *testing.T) {
	t.Parallel()
	t.Run("javascript", func(t *testing.T) {
		learnAndRunAgain(t, "javascript", *learnNode, "../../../../internal/dev/test/clientcalls/testdata/js/learn.mjs")
	})
	t.Run("script", func(t *testing.T) {
		learnAndRunAgain(t, "script", "bash", "testdata/learn.sh", must.Get(binaries.Nats()))
	})
}
