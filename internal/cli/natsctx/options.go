package natsctx

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/url"
	"os"

	"github.com/nats-io/nats-server/v2/server/certstore"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"
	"golang.org/x/net/proxy"
)

// Options returns the options with which the nats command connects. It follows the references, and may run nsc or op for that. Like that
// command, it expands each path a second time.
func (c *Context) Options(ctx context.Context) (options []nats.Option, _ error) {
	login := func() (nats.Option, error) { return c.login(ctx) }
	token := func() (nats.Option, error) { return c.token(ctx) }
	// Each gives nil if the context lacks the setting.
	for _, setting := range []func() (nats.Option, error){login, token, c.certificate, c.authorities, c.dialer, c.windowsStore} {
		option, err := setting()
		if err != nil {
			return nil, err
		}
		if option != nil {
			options = append(options, option)
		}
	}
	if c.InboxPrefix != "" {
		options = append(options, nats.CustomInboxPrefix(c.InboxPrefix))
	}
	if c.TLSFirst {
		options = append(options, nats.TLSHandshakeFirst())
	}
	return options, nil
}

// login returns the first login that the context has.
func (c *Context) login(ctx context.Context) (nats.Option, error) {
	switch {
	case c.User != "":
		password, err := secret(ctx, "password", c.Password)
		return nats.UserInfo(c.User, password), err
	case c.Creds != "":
		return c.creds(ctx)
	case c.NKey != "":
		return c.nkey(ctx)
	case c.JWT != "":
		token, badJWT := secret(ctx, "user_jwt", c.JWT)
		if c.Seed == "" { // a bearer token
			return withJWT(token, func([]byte) ([]byte, error) { return nil, nil }), badJWT
		}
		seed, badSeed := secret(ctx, "user_seed", c.Seed)
		return nats.UserJWTAndSeed(token, seed), cmp.Or(badJWT, badSeed)
	}
	return nil, nil
}

func withJWT(token string, sign nats.SignatureHandler) nats.Option {
	return nats.UserJWT(func() (string, error) { return token, nil }, sign)
}

func (c *Context) creds(ctx context.Context) (nats.Option, error) {
	if path, isFile := pathOf(c.Creds); isFile {
		return nats.UserCredentials(path), nil
	}
	text, key, err := keyAt(ctx, "creds", c.Creds)
	if err != nil {
		return nil, err
	}
	token, err := nkeys.ParseDecoratedJWT(text)
	return withJWT(token, key.Sign), err
}

func (c *Context) nkey(ctx context.Context) (nats.Option, error) {
	if path, isFile := pathOf(c.NKey); isFile {
		return nats.NkeyOptionFromSeed(path)
	}
	_, key, err := keyAt(ctx, "nkey", c.NKey)
	if err != nil {
		return nil, err
	}
	public, err := key.PublicKey()
	return nats.Nkey(public, key.Sign), err
}

// keyAt returns the text that a reference points to, and the key in it.
func keyAt(ctx context.Context, field, ref string) (text []byte, key nkeys.KeyPair, err error) {
	if text, err = follow(ctx, ref); err == nil {
		key, err = nkeys.ParseDecoratedNKey(text)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", field, err)
	}
	return text, key, nil
}

func (c *Context) token(ctx context.Context) (nats.Option, error) {
	if c.Token == "" {
		return nil, nil
	}
	token, err := secret(ctx, "token", c.Token)
	return nats.Token(token), err
}

// CertFiles returns the paths of the client's certificate and key. The nats command ignores one without the other.
func (c *Context) CertFiles() (cert, key string, _ error) {
	if c.Cert == "" || c.Key == "" {
		return "", "", nil
	}
	cert, badCert := TLSFile("cert", c.Cert)
	key, badKey := TLSFile("key", c.Key)
	return cert, key, cmp.Or(badCert, badKey)
}

func (c *Context) certificate() (nats.Option, error) {
	cert, key, err := c.CertFiles()
	if cert+key == "" {
		return nil, err
	}
	return nats.ClientCert(expand(cert), expand(key)), err
}

func (c *Context) authorities() (nats.Option, error) {
	if c.CA == "" {
		return nil, nil
	}
	path, err := TLSFile("ca", c.CA)
	return nats.RootCAs(expand(path)), err
}

func (c *Context) dialer() (nats.Option, error) {
	if c.Proxy == "" {
		return nil, nil
	}
	address, err := url.Parse(c.Proxy)
	if err != nil { // it would quote the proxy's password
		return nil, errors.New("socks_proxy is not a URL such as socks5://HOST:PORT")
	}
	dialer, err := proxy.FromURL(address, proxy.Direct)
	return nats.SetCustomDialer(dialer), err
}

// windowsStore takes the client's certificate from a store of Windows. On other systems it fails.
func (c *Context) windowsStore() (nats.Option, error) {
	if c.Store == "" {
		return nil, nil
	}
	fullName := map[string]string{"user": "WindowsCurrentUser", "machine": "WindowsLocalMachine"}
	store, badStore := certstore.ParseCertStore(cmp.Or(fullName[c.Store], c.Store))
	by, badMatch := certstore.ParseCertMatchBy(c.StoreMatchBy)
	if err := cmp.Or(badStore, badMatch); err != nil {
		return nil, err
	}
	const skipExpired = true
	config := &tls.Config{}
	err := certstore.TLSConfig(store, by, c.StoreMatch, c.StoreCAs, skipExpired, config)
	config.RootCAs = config.ClientCAs // certstore is made for a server
	config.ClientCAs = nil
	if err == nil && len(c.StoreCAs) == 0 && c.CA != "" {
		config.RootCAs, err = systemRootsAnd(c.CA)
	}
	return nats.Secure(config), err
}

func systemRootsAnd(ca string) (*x509.CertPool, error) {
	path, badRef := TLSFile("ca", ca)
	text, badFile := os.ReadFile(expand(path))
	roots, badRoots := x509.SystemCertPool()
	err := cmp.Or(badRef, badFile, badRoots)
	if err == nil && !roots.AppendCertsFromPEM(text) {
		err = fmt.Errorf("ca: %s has no certificate", path)
	}
	return roots, err
}
