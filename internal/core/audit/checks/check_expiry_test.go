package checks_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/audit"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// A chain needs all its certificates, but a file of authorities only one.
func TestExpiryOfCertificateFiles(t *testing.T) {
	t.Parallel()
	pem := func(left time.Duration) string {
		dir := t.TempDir()
		Must(t, natstest.WriteCertificateUntil(dir, time.Now().Add(left), "localhost"))
		return string(natstest.Must(os.ReadFile(filepath.Join(dir, "cert.pem")))(t))
	}
	soon := pem(10 * time.Minute)
	late := pem(1000 * time.Hour)
	for name, tt := range map[string]struct {
		chain, authorities string
		want               int
	}{
		"all last":                 {late, late, 0},
		"the certificate":          {soon, late, 1},
		"the second of a chain":    {late + soon, late, 1},
		"the only authority":       {late, soon, 1},
		"a replaced authority":     {late, soon + late, 0},
		"an expired certificate":   {pem(-time.Minute), late, 1},
		"files that are not PEM":   {"no", "no", 0},
		"both, in their own files": {soon, soon, 2},
	} {
		dir := t.TempDir()
		WriteFile(t, filepath.Join(dir, "chain.pem"), []byte(tt.chain))
		WriteFile(t, filepath.Join(dir, "ca.pem"), []byte(tt.authorities))
		conf := filepath.Join(dir, "nats.conf")
		WriteFile(t, conf, []byte("tls: {cert_file: chain.pem, key_file: key.pem, ca_file: ca.pem}\n"))
		r, err := audit.Paths(audit.Config{Now: time.Now()}, []string{conf})
		Must(t, err)
		if got := Messages(r, "A121"); len(got) != tt.want {
			t.Errorf("%s: got %q, want %d findings", name, got, tt.want)
		}
	}
}

func TestUncheckedCalloutSignerDependsOnTheVersion(t *testing.T) {
	t.Parallel()
	h := NewHierarchy(t)
	h.Account.Authorization = jwt.ExternalAuthorization{AuthUsers: jwt.StringList{h.User.Subject},
		XKey: PublicKey(t, NewKey(t, nkeys.CreateCurveKeys))}
	want := map[string]int{"": 2, "2.14.11": 2, "2.15.3": 2, "2.15.4": 1} // one is about the callout itself
	got := map[string]int{}
	for version := range want {
		got[version] = len(Messages(h.Audit(t, audit.Config{ServerVersion: version}), "A045"))
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("findings of A045 by version (-want +got):\n%s", diff)
	}
}
