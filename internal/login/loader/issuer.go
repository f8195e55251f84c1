package loader

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strconv"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/login/identity"
)

func (l *loader) issuer(f source.Field) identity.Issuer {
	is := identity.Issuer{Name: f.Name}
	checkName(f.Key, "issuer", f.Name)
	switch n := f.Value; {
	case n.Has("oidc"):
		l.tokenIssuer(&is, n, identity.OIDC)
	case n.Has("kubernetes"):
		l.tokenIssuer(&is, n, identity.Kubernetes, "token_file")
	case n.Has("certificate"):
		is.Kind, is.CA = identity.Certificate, l.file(n.Map("certificate").Get("certificate"))
	case n.Has("bearers"):
		is.Kind, is.Bearers = identity.Bearers, bearers(n.Map("bearers").Get("bearers"))
	default:
		n.Reject("issuer "+f.Name+" needs one of oidc, kubernetes, certificate, bearers", "write {oidc: URL, audience: NAME}")
	}
	if l.rulesOnly {
		return is
	}
	if err := is.Check(l.rules.Issuers...); err != nil && l.report.Err() == nil { // after an earlier error, this one is probably a duplicate
		f.Key.Reject("issuer "+is.Name+": "+err.Error(), "")
	}
	return is
}

func checkName(at source.Node, what, name string) {
	if name != "" && !contract.IsName(name) {
		at.Reject(what+" "+strconv.Quote(name)+" must start with a letter and contain only letters, digits, - or _", "")
	}
}

func (l *loader) tokenIssuer(is *identity.Issuer, n source.Node, kind identity.Kind, more ...string) {
	m := n.Map(append([]string{string(kind), "audience", "algorithms", "jwks_url", "jwks_file", "ca_file"}, more...)...)
	is.Kind, is.URL, is.Audience = kind, m.Get(string(kind)).Text(), m.Need("audience").Text()
	for _, item := range m.Get("algorithms").Items() {
		is.Algorithms = append(is.Algorithms, item.OneOf(identity.Algorithms()...))
	}
	is.KeysURL, is.Keys, is.CA = m.Get("jwks_url").Text(), l.file(m.Get("jwks_file")), l.file(m.Get("ca_file"))
	if is.KeysURL != "" && n.Has("jwks_file") {
		m.Get("jwks_file").Reject("jwks_url and jwks_file cannot both be set", "")
	}
	if kind == identity.Kubernetes {
		is.TokenFile = l.path(m.Get("token_file").Text())
	}
}

func (l *loader) file(n source.Node) []byte {
	path := l.path(n.Text())
	if path == "" || l.rulesOnly {
		return nil
	}
	l.rules.Files = append(l.rules.Files, path)
	data, err := source.ReadFile(path)
	if err != nil {
		n.Reject(err.Error(), "a path is relative to the logins file")
	} else if len(data) == 0 {
		n.Reject(n.Name()+" names an empty file", "")
	}
	return data
}

func bearers(n source.Node) (out []identity.Bearer) {
	const howToHash = "write the hash of the secret under sha256: printf %s SECRET | sha256sum"
	for _, item := range n.Elements() {
		m := item.MapRefusing(map[string]string{"token": howToHash, "secret": howToHash}, "name", "sha256", "claims")
		b := identity.Bearer{Name: m.Need("name").Text()}
		text := m.Need("sha256").Text()
		sum, err := hex.DecodeString(text)
		copy(b.SHA256[:], sum)
		switch {
		case text == "":
		case err != nil || len(sum) != sha256.Size: // do not quote the value: it may be the secret itself
			m.Get("sha256").Reject("sha256 must be 64 hexadecimal digits", howToHash)
		case b.SHA256 == sha256.Sum256(nil):
			m.Get("sha256").Reject("sha256 is the hash of an empty secret", howToHash)
		case slices.ContainsFunc(out, func(o identity.Bearer) bool { return o.SHA256 == b.SHA256 }):
			m.Get("sha256").Reject("two bearers have the same secret", "give each its own")
		}
		b.Claims, _ = values(m.Get("claims"))
		out = append(out, b)
	}
	return out
}

// values reads an optional map of plain values, with their positions.
func values(n source.Node) (map[string]any, map[string]problem.Pos) {
	if n.Given() && !n.IsMap() {
		n.Wrong("a map")
	}
	return n.Params()
}
