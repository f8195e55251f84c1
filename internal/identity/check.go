package identity

import (
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// Algorithms lists the signature algorithms that an issuer may use. An issuer that names none accepts them all.
func Algorithms() []string {
	return []string{"RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA"}
}

// Check reports what makes the issuer unusable. It contacts nothing and reads no file.
func (i Issuer) Check() error {
	if _, err := i.roots(); err != nil {
		return err
	}
	switch i.Kind {
	case OIDC, Kubernetes:
		return i.checkTokens()
	case Certificate:
		return nil
	case Bearers:
		for _, b := range i.Bearers {
			if b.Name == "" || b.SHA256 == [32]byte{} || b.SHA256 == sha256.Sum256(nil) {
				return fmt.Errorf("bearer %q needs a name and the hash of a secret that is not empty", b.Name)
			}
		}
		return nil
	}
	return fmt.Errorf("unknown kind %q", i.Kind)
}

func (i Issuer) checkTokens() error {
	if i.URL == "" || i.Audience == "" {
		return errors.New("an issuer of tokens needs a URL and an audience")
	}
	for _, name := range i.Algorithms {
		if !slices.Contains(Algorithms(), name) {
			return fmt.Errorf("algorithm %q is not one of %s", name, strings.Join(Algorithms(), ", "))
		}
	}
	switch {
	case i.Keys != nil:
		keys, err := parseKeys(i.Keys)
		if err == nil && len(keys) == 0 {
			return errNoKeys
		}
		return err
	case i.KeysURL != "":
		return checkURL(i.KeysURL)
	}
	return checkURL(i.URL)
}

// roots returns the issuer's CA. Nil stands for the system's roots, which serve for HTTPS and never for client certificates.
func (i Issuer) roots() (*x509.CertPool, error) {
	if i.CA == nil && i.Kind != Certificate {
		return nil, nil
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(i.CA) {
		return nil, errors.New("the CA holds no certificate in PEM format")
	}
	return pool, nil
}

func checkURL(text string) error {
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" || u.User != nil {
		return errors.New("the URL must have the form https://host/path, without user or password")
	}
	addr, _ := netip.ParseAddr(u.Hostname()) // a name gives the zero address, which is not loopback
	if u.Scheme == "https" || u.Scheme == "http" && (addr.IsLoopback() || u.Hostname() == "localhost") {
		return nil
	}
	return fmt.Errorf("%s must use https; http is accepted for loopback only", quote(text))
}
