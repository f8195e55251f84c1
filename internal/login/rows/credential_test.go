package rows_test

import (
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/dev/test/calloutserver"
	"github.com/cotalctl/cotalctl/internal/login/check"
	"github.com/cotalctl/cotalctl/internal/login/loader"
	"github.com/cotalctl/cotalctl/internal/login/rows"
)

func TestReaderInBothTopologies(t *testing.T) {
	const text = `{logins: cotal-v0.5, space: main, reader: auth-reader, issuers: {i: {oidc: "https://127.0.0.1", audience: nats}},
rules: [{id: A, issuer: i, profile: observer, must: [{resource: auth, key: "cred.{u}.{c}", where: {holder: "{h}"}}]}]}`
	for _, topology := range []string{"single", "split"} {
		rules, err := loader.Parse("l.yaml", []byte(text), loader.Options{Topology: topology, Dir: t.TempDir() + "/none"})
		if err != nil {
			t.Fatal(err)
		}
		if report, err := check.Run(rules); err != nil || report.Errors > 0 {
			t.Errorf("%s: got %v, %v", topology, report, err)
		}
		readers, _ := calloutserver.New(true, "main", topology, "space").AddRows(rules, t.TempDir())
		for _, age := range []time.Duration{0, 40 * time.Minute, 2 * time.Hour} { // the credential is valid for an hour
			c, err := rows.ParseCredential(rules, readers[0], time.Now().Add(age))
			if c.Due != (age > 0) || (err != nil) != (age > time.Hour) {
				t.Errorf("%s after %s: got due = %v, %v", topology, age, c.Due, err)
			}
		}
	}
}
