package daemon

import (
	"crypto/tls"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestDamagedCertificateLeavesTheLastGoodOne(t *testing.T) {
	type outcome struct {
		Host string
		Said bool
	}
	for name, damage := range map[string]func(string) error{
		"empty":     func(path string) error { return os.Truncate(path, 0) },
		"cut short": func(path string) error { return os.Truncate(path, 100) },
		"removed":   os.Remove,
		"cut in a second block": func(path string) error {
			if filepath.Base(path) == "key.pem" {
				return os.Remove(path)
			}
			return os.WriteFile(path, append(natstest.Must(os.ReadFile(path))(t), "-----BEGIN CERTIFICATE-----\nMIIB"...), 0o600)
		},
	} {
		for _, file := range []string{"cert.pem", "key.pem"} {
			synctest.Test(t, func(t *testing.T) {
				dir, log := t.TempDir(), new(natstest.Log)
				natstest.OK(t, natstest.WriteCertificate(dir, "old.test"))
				config := natstest.Must(ServerTLS(filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem"), "",
					slog.New(slog.NewTextHandler(log, nil))))(t)
				served := func(err error) outcome {
					natstest.OK(t, err)
					time.Sleep(certificateAge + time.Second)
					before := len(log.String())
					pair := natstest.Must(config.GetCertificate(&tls.ClientHelloInfo{}))(t)
					return outcome{pair.Leaf.DNSNames[0], strings.Contains(log.String()[before:], "the old one stays in use")}
				}
				got := []outcome{served(nil), served(damage(filepath.Join(dir, file))), served(natstest.WriteCertificate(dir, "new.test"))}
				if diff := cmp.Diff([]outcome{{"old.test", false}, {"old.test", true}, {"new.test", false}}, got); diff != "" {
					t.Errorf("%s whole, %s and renewed (-want +got):\n%s", file, name, diff)
				}
			})
		}
	}
}
