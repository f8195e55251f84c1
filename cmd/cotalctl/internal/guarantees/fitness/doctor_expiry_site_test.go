//go:build integration

package fitness

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// expirySite is an nsc store and a stock server with mutual TLS. Its account APP imports the private service "prices" from MARKET.
// Each part was issued a day ago. One expires at end, and the others far later.
type expirySite struct {
	t                   *testing.T
	release, part       string
	end                 time.Time
	dir, config         string
	policy, doctorCreds string
	app, market         *natstest.Account
	server              *natstest.Process
}

func newExpirySite(t *testing.T, release, part string, left time.Duration) *expirySite {
	t.Helper()
	natstest.Must(binaries.Release(binaries.ServerPackage, release))(t) // a build must not use up the time that is left
	s := &expirySite{t: t, release: release, part: part, dir: t.TempDir(), end: time.Now().Add(left).Truncate(time.Second)}
	s.policy = s.write("shop.yaml", "policy: shop\nprofiles:\n  web: {request: prices}\nusers:\n  web: [alice]\n")
	s.config = fmt.Sprintf("listen: \"127.0.0.1:-1\"\nauthorization: {timeout: %q}\n", rig.Patience) + s.writeCertificates() + s.writeStore()
	s.write("nats.conf", s.config)
	return s
}

func (s *expirySite) start() (err error) {
	s.server, err = natstest.StartRelease(s.t, s.release, s.config)
	return err
}

func (s *expirySite) endOf(part string) time.Time {
	if part == s.part {
		return s.end
	}
	return time.Now().Add(farAway)
}

func (s *expirySite) stamp() string { return s.end.UTC().Format(time.RFC3339) }

// awaitEnd returns once the last second of the part has passed, in which a JWT is still valid.
func (s *expirySite) awaitEnd() {
	natstest.Until(s.t, "the end of the "+s.part, func() bool { return time.Now().Unix() > s.end.Unix() })
}

func (s *expirySite) path(name string) string { return filepath.Join(s.dir, filepath.FromSlash(name)) }

func (s *expirySite) write(name, text string) string {
	natstest.OK(s.t, os.MkdirAll(filepath.Dir(s.path(name)), 0o700))
	natstest.OK(s.t, os.WriteFile(s.path(name), []byte(text), 0o600))
	return s.path(name)
}

func (s *expirySite) store() []string {
	return []string{"--nsc-store", s.path("stores"), "--nsc-keys", s.path("keys")}
}

func (s *expirySite) connection() []string {
	return []string{"--server", s.server.URL(), "--tlsca", s.path("authority.pem"), "--tlscert", s.path("client.pem"),
		"--tlskey", s.path("client.key"), "--timeout", rig.Patience.String()}
}

// writeCertificates returns the server's TLS settings.
func (s *expirySite) writeCertificates() string {
	type holder struct {
		certificate *x509.Certificate
		key         *ecdsa.PrivateKey
	}
	var authority holder
	for i, one := range [][2]string{{"authority", ofAuthority}, {"server", ofServer}, {"client", ofClient}} {
		own := holder{key: must.Get(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))}
		own.certificate = &x509.Certificate{SerialNumber: big.NewInt(int64(i + 1)), Subject: pkix.Name{CommonName: one[0]},
			NotBefore: aDayAgo(), NotAfter: s.endOf(one[1]), IsCA: i == 0, BasicConstraintsValid: true,
			IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}
		if i == 0 {
			authority = own
		}
		der := must.Get(x509.CreateCertificate(rand.Reader, own.certificate, authority.certificate, &own.key.PublicKey, authority.key))
		s.write(one[0]+".pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})))
		s.write(one[0]+".key", string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: must.Get(x509.MarshalPKCS8PrivateKey(own.key))})))
	}
	return fmt.Sprintf("tls: {cert_file: %q, key_file: %q, ca_file: %q, verify: true, timeout: %v}\n",
		s.path("server.pem"), s.path("server.key"), s.path("authority.pem"), rig.Patience.Seconds())
}

// writeStore returns the server's settings for the operator and its accounts.
func (s *expirySite) writeStore() string {
	key, public := s.newKey(nkeys.CreateOperator)
	system := s.newAccount("SYS")
	s.market = s.newAccount("MARKET")
	s.app = s.newAccount("APP")
	s.market.Claims.Exports.Add(&jwt.Export{Subject: "prices", Type: jwt.Service, TokenReq: true})
	activation := jwt.NewActivationClaims(s.app.PublicKey())
	activation.ImportSubject = "prices"
	activation.ImportType = jwt.Service
	s.app.Claims.Imports.Add(&jwt.Import{Subject: "prices", Type: jwt.Service, Account: s.market.PublicKey(),
		Token: s.sign(activation, s.market.Key, ofActivation)})

	operator := jwt.NewOperatorClaims(public)
	operator.Name = "acme"
	operator.SystemAccount = system.PublicKey()
	s.write("stores/acme/.nsc", `{"name":"acme","kind":"operator","version":"1"}`)
	text := fmt.Sprintf("operator: %q\nresolver: {type: full, dir: %q}\nresolver_preload: {\n",
		s.write("stores/acme/acme.jwt", s.sign(operator, key, ofOperator)), s.path("resolver"))
	for part, a := range map[string]*natstest.Account{ofSystem: system, ofAccount: s.app, ofExporter: s.market} {
		token := s.sign(a.Claims, key, part)
		s.write(fmt.Sprintf("stores/acme/accounts/%s/%[1]s.jwt", a.Claims.Name), token)
		text += a.PublicKey() + ": " + token + "\n"
	}

	doctor := system.User(s.t, jwt.Permissions{})
	doctor.JWT = s.sign(must.Get(jwt.DecodeUserClaims(doctor.JWT)), system.Key, ofDoctor)
	s.doctorCreds = doctor.File(s.t)
	return text + "}\n"
}

func (s *expirySite) newKey(create func() (nkeys.KeyPair, error)) (key nkeys.KeyPair, public string) {
	key = must.Get(create())
	public = must.Get(key.PublicKey())
	s.write(fmt.Sprintf("keys/keys/%s/%s/%s.nk", public[:1], public[1:3], public), string(must.Get(key.Seed())))
	return key, public
}

func (s *expirySite) newAccount(name string) *natstest.Account {
	key, public := s.newKey(nkeys.CreateAccount)
	claims := jwt.NewAccountClaims(public)
	claims.Name = name
	return &natstest.Account{Key: key, Claims: claims}
}

func (s *expirySite) sign(claims jwt.Claims, key nkeys.KeyPair, part string) string {
	claims.Claims().Expires = s.endOf(part).Unix()
	return natstest.Dated(s.t, must.Get(claims.Encode(key)), key, aDayAgo().Unix())
}

func aDayAgo() time.Time { return time.Now().Add(-24 * time.Hour) }

// work uses every part: it logs in to each account, and sends a request through the import.
func (s *expirySite) work() error {
	var conns []*nats.Conn
	logins := []nats.Option{s.market.User(s.t, jwt.Permissions{}).Option(), s.app.User(s.t, jwt.Permissions{}).Option(),
		nats.UserCredentials(s.doctorCreds)}
	for _, login := range logins {
		nc, err := nats.Connect(s.server.URL(), login, nats.RootCAs(s.path("authority.pem")),
			nats.ClientCert(s.path("client.pem"), s.path("client.key")), nats.Timeout(rig.Patience), nats.NoReconnect())
		if err != nil {
			return err
		}
		defer nc.Close()
		conns = append(conns, nc)
	}
	natstest.Must(conns[0].Subscribe("prices", func(m *nats.Msg) { _ = m.Respond(nil) }))(s.t)
	natstest.OK(s.t, conns[0].FlushTimeout(rig.Patience))
	_, err := conns[1].Request("prices", nil, rig.Patience)
	return err
}
