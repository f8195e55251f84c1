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

// Check reports what makes the issuer unusable, alone or after the earlier issuers of a file. It contacts nothing and reads no file.
func (i Issuer) Check(earlier ...Issuer) error {
	if _, err := i.roots(); err != nil {
		return err
	}
	switch i.Kind {
	case OIDC, Kubernetes:
		return i.checkTokens(earlier)
	case Certificate:
		return nil
	case Bearers:
		return i.checkBearers(earlier)
	}
	return fmt.Errorf("unknown kind %q", i.Kind)
}

func (i Issuer) checkBearers(earlier []Issuer) error {
	owners := map[[32]byte]string{}
	for _, other := range earlier {
		for _, b := range other.Bearers {
			owners[b.SHA256] = other.Name
		}
	}
	for _, b := range i.Bearers {
		if b.Name == "" || b.SHA256 == [32]byte{} || b.SHA256 == sha256.Sum256(nil) {
			return fmt.Errorf("bearer %q needs a name and the hash of a secret that is not empty", b.Name)
		}
		if owner, taken := owners[b.SHA256]; taken {
			return fmt.Errorf("bearer %s has the same secret as a bearer of issuer %s", b.Name, owner)
		}
		owners[b.SHA256] = i.Name
	}
	return nil
}

func (i Issuer) checkTokens(earlier []Issuer) error {
	if i.URL == "" || i.Audience == "" {
		return errors.New("an issuer of tokens needs a URL and an audience")
	}
	for _, other := range earlier {
		if other.URL == i.URL && other.Audience == i.Audience {
			return fmt.Errorf("issuer %s has the same URL and audience", other.Name)
		}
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

// roots parses the issuer's CA. A nil pool means the system's roots, which are used for HTTPS but never for client certificates.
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
	addr, _ := netip.ParseAddr(u.Hostname()) // for a host name, addr is zero and so not loopback
	if u.Scheme == "https" || u.Scheme == "http" && (addr.IsLoopback() || u.Hostname() == "localhost") {
		return nil
	}
	return fmt.Errorf("%s must use https; http is accepted for loopback only", quote(text))
}
