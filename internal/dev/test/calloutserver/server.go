// Package calloutserver runs a nats-server with an auth callout in this process, for the tests and the benchmark of the service.
package calloutserver

import (
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/broker/callout"
	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
)

// Setup is the keys and the configuration of a server with one account for logins.
type Setup struct {
	Keys     *calloutkeys.Keys
	Config   string
	Sentinel nats.Option // the option that a client needs besides its token; nil in configuration mode
	System   nats.Option // logs in to the system account

	SentinelFile []byte // the sentinel as a .creds file
	rows         key    // operator mode: the account with JetStream
}

// must panics on an error. It wraps key generation and signing, which cannot fail.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

type key struct {
	nkeys.KeyPair
	public, seed string
}

func newKey(prefix nkeys.PrefixByte) key {
	pair := must(nkeys.CreatePair(prefix))
	return key{pair, must(pair.PublicKey()), string(must(pair.Seed()))}
}

// New makes a site in operator mode or in configuration mode. The names are those of the contract.
func New(operatorMode bool, space, topology, account string) *Setup {
	user, curve, signer := newKey(nkeys.PrefixByteUser), newKey(nkeys.PrefixByteCurve), newKey(nkeys.PrefixByteAccount)
	s := &Setup{Config: "listen: 127.0.0.1:-1\n", Keys: &calloutkeys.Keys{Schema: calloutkeys.Schema, Space: space, Topology: topology, UserSeed: user.seed,
		Curve: curve.seed, Accounts: map[string]calloutkeys.Signer{}}}
	if operatorMode {
		s.addOperator(account, user, curve, signer)
		return s
	}
	s.Keys.Callout, s.Keys.Accounts[account] = calloutkeys.Signer{Account: "AUTH", Seed: signer.seed}, calloutkeys.Signer{Account: "APP", Seed: signer.seed}
	admin := newKey(nkeys.PrefixByteUser)
	s.System = nats.Nkey(admin.public, admin.Sign)
	s.Config += fmt.Sprintf(`accounts {
  AUTH {users: [{nkey: %[1]s, permissions: {subscribe: %[5]q, publish: %[6]q}}]}
  SYS {users: [{nkey: %[2]s}]}
  APP {}
}
system_account: SYS
authorization {auth_callout {account: AUTH, auth_users: [%[1]s, %[2]s], issuer: %[3]s, xkey: %[4]s}}
`, user.public, admin.public, signer.public, curve.public, callout.Subject, callout.Replies)
	return s
}

func (s *Setup) addOperator(account string, user, curve, signer key) {
	operator, appSigner := newKey(nkeys.PrefixByteOperator), newKey(nkeys.PrefixByteAccount)
	auth, app, system := newKey(nkeys.PrefixByteAccount), newKey(nkeys.PrefixByteAccount), newKey(nkeys.PrefixByteAccount)
	authClaims, appClaims := jwt.NewAccountClaims(auth.public), jwt.NewAccountClaims(app.public)
	s.rows = newKey(nkeys.PrefixByteAccount)
	rowsClaims := jwt.NewAccountClaims(s.rows.public)
	rowsClaims.Limits.DiskStorage = jwt.NoLimit
	authClaims.SigningKeys.Add(signer.public)
	appClaims.SigningKeys.Add(appSigner.public)
	authClaims.Authorization = jwt.ExternalAuthorization{AuthUsers: []string{user.public}, AllowedAccounts: []string{app.public},
		XKey: curve.public}
	s.Config += fmt.Sprintf("operator: %s\nsystem_account: %s\nresolver: MEMORY\nresolver_preload {\n",
		must(jwt.NewOperatorClaims(operator.public).Encode(operator)), system.public)
	for _, claims := range []*jwt.AccountClaims{authClaims, appClaims, rowsClaims, jwt.NewAccountClaims(system.public)} {
		s.Config += fmt.Sprintf("%s: %s\n", claims.Subject, must(claims.Encode(operator)))
	}
	s.Config += "}\n"
	sign := func(user, account key, pub, sub jwt.Permission) string {
		claims := jwt.NewUserClaims(user.public)
		claims.Pub, claims.Sub = pub, sub
		return must(claims.Encode(account))
	}
	sentinel, admin, nothing := newKey(nkeys.PrefixByteUser), newKey(nkeys.PrefixByteUser), jwt.Permission{Deny: []string{">"}}
	s.Sentinel = nats.UserJWTAndSeed(sign(sentinel, auth, nothing, nothing), sentinel.seed)
	s.SentinelFile = must(jwt.FormatUserConfig(sign(sentinel, auth, nothing, nothing), []byte(sentinel.seed)))
	s.System = nats.UserJWTAndSeed(sign(admin, system, jwt.Permission{}, jwt.Permission{}), admin.seed)
	s.Keys.UserJWT = sign(user, auth, jwt.Permission{Allow: []string{callout.Replies}}, jwt.Permission{Allow: []string{callout.Subject}})
	s.Keys.Callout = calloutkeys.Signer{Account: auth.public, Seed: signer.seed}
	s.Keys.Accounts[account] = calloutkeys.Signer{Account: app.public, Seed: appSigner.seed}
}

// Start runs a server on the configuration. The caller shuts it down.
func (s *Setup) Start(edits ...func(*server.Options)) (*server.Server, error) {
	options := &server.Options{NoLog: true, NoSigs: true, MaxClosedClients: 1} // records of closed clients would look like a memory leak
	if err := options.ProcessConfigString(s.Config); err != nil {
		return nil, err
	}
	for _, edit := range edits {
		edit(options)
	}
	srv, err := server.NewServer(options)
	if err != nil {
		return nil, err
	}
	srv.Start()
	if !srv.ReadyForConnections(30 * time.Second) {
		srv.Shutdown()
		return nil, errors.New("the server did not start")
	}
	return srv, nil
}

// Login connects a client through the callout.
func (s *Setup) Login(url, token string, options ...nats.Option) (*nats.Conn, error) {
	usual := []nats.Option{s.Sentinel, nats.Token(token), nats.NoReconnect(), nats.Timeout(time.Minute)}
	return nats.Connect(url, append(usual, options...)...)
}
