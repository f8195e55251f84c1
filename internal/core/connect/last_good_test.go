package connect_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

var damages = map[string]func(path string) error{
	"empty":     func(path string) error { return os.Truncate(path, 0) },
	"cut short": func(path string) error { return os.Truncate(path, 100) },
	"removed":   os.Remove,
}

func TestReconnectWithADamagedCredential(t *testing.T) {
	s := natstest.Start(t)
	for name, damage := range damages {
		path := s.User(t, jwt.Permissions{}).File(t)
		nc := natstest.Must(natstest.Dial(s.ClientURL(), connect.Rereading(path)))(t)
		defer nc.Close()
		natstest.OK(t, damage(path))
		natstest.OK(t, nc.ForceReconnect())
		if err := nc.Flush(); err != nil {
			t.Errorf("%s: the reconnect: %v", name, err)
		}
		if _, err := natstest.Dial(s.ClientURL(), connect.Rereading(path)); err == nil {
			t.Errorf("%s: a first connection works", name)
		}
	}
}

func TestDamagedTLSFilesLeaveTheLastGoodOnes(t *testing.T) {
	for name, damage := range damages {
		dir := t.TempDir()
		natstest.OK(t, natstest.WriteCertificate(dir, "test"))
		files := connect.TLS{CA: filepath.Join(dir, "cert.pem"), Cert: filepath.Join(dir, "cert.pem"), Key: filepath.Join(dir, "key.pem")}
		options := natstest.Must(files.Options())(t)
		connection := func() (o nats.Options) {
			for _, set := range options {
				natstest.OK(t, set(&o))
			}
			return o
		}
		o := connection()
		roots, pair := natstest.Must(o.RootCAsCB())(t), natstest.Must(o.TLSCertCB())(t)
		natstest.OK(t, damage(files.Cert))
		if o = connection(); !natstest.Must(o.RootCAsCB())(t).Equal(roots) || !natstest.Must(o.TLSCertCB())(t).Leaf.Equal(pair.Leaf) {
			t.Errorf("%s: got other certificates than before", name)
		}
	}
}
