package audit_test

import (
	"strings"
	"testing"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/audit"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
)

// The printed input contains no seed and no password of a configuration, in any field.
func TestPrintedInputHides(t *testing.T) {
	t.Parallel()
	seed, err := NewKey(t, nkeys.CreateUser).Seed()
	Must(t, err)
	conf := "authorization { users: [{user: bob, password: \"Hidden-1\", permissions: {publish: [\"x." + string(seed) + ".y\", \"app.Hidden-1.z\"], subscribe: \"_INBOX_Hidden-1.>\"}}] }\n"
	collector := &audit.Collector{}
	if _, err := audit.Bytes(audit.Config{Now: Now(), Rules: collector, Contract: AppContract(t)}, "server.conf", []byte(conf)); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	Must(t, collector.WriteJSON(&out))
	for _, secret := range []string{string(seed), "Hidden-1"} {
		if strings.Contains(out.String(), secret) {
			t.Errorf("%.8s… is printed:\n%s", secret, out.String())
		}
	}
	if !strings.Contains(out.String(), "x.[key material].y") || !strings.Contains(out.String(), "app.[secret].z") {
		t.Errorf("the entries are not there:\n%s", out.String())
	}
}
