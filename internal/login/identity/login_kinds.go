package identity

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"strings"
	"time"
)

// Kind is a kind of login. Its value is the key that declares such an issuer in a logins file.
type Kind string

// The kinds of login. To add one:
//
// Write its verification in a file named after it, and add a constant here and a case to each function below. Then read its YAML in
// internal/login/loader/issuer.go, and describe it in logins.schema.json beside that file and in docs/callout/logins.md#issuers. A kind that is a
// JWT with other claims needs only a case in Check and a step in identify (oidc.go); see kubernetes.go.
const (
	OIDC        Kind = "oidc"
	Kubernetes  Kind = "kubernetes"
	Certificate Kind = "certificate"
	Bearers     Kind = "bearers"
)

// Issuer is a source of identities, as a logins file declares it.
type Issuer struct {
	Name string
	Kind Kind

	URL        string // must equal the iss claim of its tokens
	Audience   string
	Algorithms []string
	KeysURL    string // URL of its key set; "" uses OIDC discovery
	Keys       []byte // a key set from a file, in place of any URL
	TokenFile  string // the service's own token for reading the keys of Kubernetes
	CA         []byte // PEM: the roots for HTTPS, or those that a client's certificate must chain to

	Bearers []Bearer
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

func (v *Verifier) add(issuer Issuer) {
	switch issuer.Kind {
	case Certificate:
		roots, _ := issuer.roots() // Check has already reported any error
		v.authorities = append(v.authorities, authority{issuer.Name, roots})
	case Bearers:
		for _, b := range issuer.Bearers {
			v.bearers[b.SHA256] = b.Identity(issuer.Name)
		}
	default:
		if len(issuer.Algorithms) == 0 {
			issuer.Algorithms = Algorithms()
		}
		v.tokens = append(v.tokens, tokenIssuer{Issuer: issuer})
	}
}

// Verify returns who the client is, or a *Refusal. If there is a token, it alone decides: a bad one never falls back to the certificate.
func (v *Verifier) Verify(ctx context.Context, p Presented, now time.Time) (Identity, error) {
	switch {
	case p.Token == "" && len(p.Chains) == 0:
		return Identity{}, refuse(NoIdentity, "send a token as auth_token or password; for certificates, set tls.verify on the server",
			"the client presented neither a token nor a verified certificate")
	case p.Token == "":
		return v.verifyChains(p.Chains, now)
	case len(p.Token) > MaxToken:
		return Identity{}, refuse(TokenTooLarge, "have the issuer put fewer claims into the token",
			"the token has %d bytes; the limit is %d", len(p.Token), MaxToken)
	}
	// The lookup is by hash, so its timing reveals nothing about the secrets.
	if id, ok := v.bearers[sha256.Sum256([]byte(p.Token))]; ok {
		id.Claims = maps.Clone(id.Claims)
		return id, nil
	}
	if len(v.bearers) > 0 && strings.Count(p.Token, ".") != 2 {
		return Identity{}, refuse(UnknownBearer, "list the SHA-256 of the secret, hashed without a final newline",
			"the token is not a JWT, and no bearer has its hash")
	}
	return v.verifyToken(ctx, p.Token, now)
}
