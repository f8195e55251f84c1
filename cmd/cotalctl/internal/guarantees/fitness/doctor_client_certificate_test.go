//go:build integration

package fitness

import (
	"crypto/x509"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// In TLS 1.3 the client's handshake succeeds before the server has judged its certificate.
func TestDoctorFindsRefusedClientCertificate(t *testing.T) {
	t.Parallel()
	for name, setting := range map[string]string{"TLS 1.3": `min_version: "1.3"`, "handshake first": `min_version: "1.3", handshake_first: true`} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			authority := rig.NewAuthority(t, "clients")
			own := authority.Issue(t, "server", x509.Certificate{})
			client := authority.Issue(t, "client", x509.Certificate{})
			trusting := func(clients rig.PEMPair) func(*server.Options) {
				var parsed server.Options
				natstest.OK(t, parsed.ProcessConfigString(fmt.Sprintf("tls {%s, ca_file: %q, verify: true, timeout: 60, %s}", own.Settings(), clients.Cert, setting)))
				return func(o *server.Options) {
					o.TLSConfig = parsed.TLSConfig
					o.TLSTimeout = parsed.TLSTimeout
					o.TLSHandshakeFirst = parsed.TLSHandshakeFirst
				}
			}
			servers := natstest.StartCluster(t, 3)
			var urls []string
			for _, s := range servers {
				s.Reload(t, trusting(authority))
				urls = append(urls, "tls://"+s.Addr().String())
			}
			expiring := func(c *jwt.UserClaims) { c.Expires = time.Now().Add(24 * time.Hour).Unix() }
			flags := []string{"doctor", "-o", "json", "--creds", servers[0].System.User(t, jwt.Permissions{}, expiring).File(t), "--timeout",
				natstest.Patience.String(), "--tlsca", authority.Cert, "--tlscert", client.Cert, "--tlskey", client.Key}
			if name == "handshake first" {
				flags = append(flags, "--tlsfirst")
			}
			check := func(code int, urls []string, want refusals) {
				t.Helper()
				out, _ := rig.Command(t, code, append(flags, "--server", strings.Join(urls, ","))...)
				if diff := cmp.Diff(want, refusalsIn(t, out)); diff != "" {
					t.Errorf("with %d URLs (-want +got):\n%s\n%s", len(urls), diff, out)
				}
			}
			check(0, urls, refusals{Passed: 3})

			servers[2].Reload(t, trusting(rig.NewAuthority(t, "others")))
			check(3, urls, refusals{Passed: 2, Failed: []string{"address " + servers[2].Addr().String()}, Unchecked: true})
			check(0, urls[:2], refusals{Passed: 2, Unchecked: true})
		})
	}
}

// refusals is what a report says about the doctor's certificate.
type refusals struct {
	Passed    int
	Failed    []string
	Unchecked bool // n3 is listed
}

func refusalsIn(t *testing.T, text string) (found refusals) {
	var report doctor.Report
	natstest.OK(t, json.Unmarshal([]byte(text), &report))
	for _, r := range report.Checks {
		switch {
		case r.ID != "D072":
		case r.Status == doctor.Pass:
			found.Passed++
		case r.Status == doctor.Fail && strings.Contains(r.Got, "refuses the doctor's client certificate"):
			found.Failed = append(found.Failed, r.Object)
		}
	}
	found.Unchecked = slices.ContainsFunc(report.NotChecked, func(line string) bool {
		return strings.Contains(line, "client certificate is refused") && strings.Contains(line, "n3")
	})
	return found
}
