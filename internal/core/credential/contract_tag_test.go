package credential

import (
	"crypto/rand"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/matrix"
)

func TestWithContractTag(t *testing.T) {
	t.Parallel()
	c, p := &contract.Contract{Name: "shop"}, &contract.Profile{}
	for name, tc := range map[string]struct {
		order Order
		want  []string
	}{
		"contract":  {Order{Contract: c, Profile: p}, []string{"contract:shop"}},
		"policy":    {Order{Contract: &contract.Contract{Policy: true}, Profile: p}, nil},
		"parameter": {Order{Contract: c, Profile: &contract.Profile{Params: []*contract.Param{{Name: "Contract"}}}}, nil},
		"own tag":   {Order{Contract: c, Profile: &contract.Profile{Tags: []string{"contract"}}}, nil},
		"template":  {Order{Contract: c, Profile: p, Template: &compile.Template{Tags: []*compile.Tag{{Name: "contract"}}}}, nil},
	} {
		if diff := cmp.Diff(tc.want, tc.order.withContractTag(nil)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

// agentJWT mints an agent whose id is its key.
func agentJWT(gate int) string {
	c := must.Get(matrix.Embedded("cotal-v0.3"))
	issuer := must.Get(IssuerFrom(must.Get(nkeys.CreateAccount()), must.Get(must.Get(nkeys.CreateAccount()).PublicKey())))
	o := Order{Contract: c, Topology: c.Topologies[0], Profile: c.Profiles["agent"], Gate: gate,
		Input: compile.Input{Values: map[string]any{"space": "main"}}}
	return must.Get(Minter{Now: time.Now, Rand: rand.Reader}.Issue(o, issuer)).JWT
}

func TestTagGivesWayToGate(t *testing.T) {
	t.Parallel()
	size := len(agentJWT(0))
	for gate, want := range map[int]bool{size: true, size - 1: false} {
		if tags := must.Get(jwt.DecodeUserClaims(agentJWT(gate))).Tags; contract.EndsInTag(tags) != want {
			t.Errorf("gate %d for %d bytes: got tags %v", gate, size, tags)
		}
	}
}

func TestAuditFindsForeignID(t *testing.T) {
	t.Parallel()
	claims := must.Get(jwt.DecodeUserClaims(agentJWT(0)))
	cfg := audit.Config{Contract: must.Get(matrix.Embedded("cotal-v0.3"))}
	for key, want := range map[string]bool{claims.Subject: false, must.Get(must.Get(nkeys.CreateUser()).PublicKey()): true} {
		claims.Subject = key
		report := must.Get(audit.Bytes(cfg, "agent.jwt", []byte(must.Get(claims.Encode(must.Get(nkeys.CreateAccount()))))))
		if n := report.Failing("error"); (n > 0) != want {
			t.Errorf("foreign key %t: got %d errors", want, n)
		}
	}
}
