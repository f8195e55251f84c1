package compile_test

import (
	"testing"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/compile"
)

// TestSeedsAreNoNames checks that a seed is refused as a connection id. It fits the grammar, but the permission list would publish it.
func TestSeedsAreNoNames(t *testing.T) {
	t.Parallel()
	g := embedded(t).Grammars["connId"]
	for _, make := range []func() (nkeys.KeyPair, error){nkeys.CreateUser, nkeys.CreateAccount, nkeys.CreateOperator, nkeys.CreateServer, nkeys.CreateCluster} {
		key, err := make()
		if err != nil {
			t.Fatal(err)
		}
		seed, err := key.Seed()
		if err != nil {
			t.Fatal(err)
		}
		public, err := key.PublicKey()
		if err != nil {
			t.Fatal(err)
		}
		if compile.CheckGrammar(g, string(seed)) == nil {
			t.Errorf("a seed of %s fits", public)
		}
		if err := compile.CheckGrammar(g, public); err != nil {
			t.Errorf("%s: got %+v, want it to fit", public, err)
		}
	}
}
