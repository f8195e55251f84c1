package identity

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/x509"
	"fmt"
	"maps"
	"strings"
	"sync"
	"time"
)

// MaxToken is the size in bytes of the largest token that is read.
const MaxToken = 64 << 10

// Options set how key sets are cached. A zero field has the default in parentheses.
type Options struct {
	Refresh  time.Duration // time between background fetches (1m)
	Cooldown time.Duration // least time between fetches caused by tokens, and longest pause after a failed fetch (10s)
	Timeout  time.Duration // limit for one fetch, including discovery (10s)
	MaxWait  time.Duration // how long after the start of a fetch logins still wait for it (1s)
	MaxAge   time.Duration // how long keys stay valid after the last successful fetch (1h)

	OnFetch func(issuer string, err error) // called after each fetch, on the goroutine of that issuer
}

func (o Options) withDefaults() Options {
	o.Refresh = cmp.Or(o.Refresh, time.Minute)
	o.Cooldown = cmp.Or(o.Cooldown, 10*time.Second)
	o.Timeout = cmp.Or(o.Timeout, 10*time.Second)
	o.MaxWait = cmp.Or(o.MaxWait, time.Second)
	o.MaxAge = cmp.Or(o.MaxAge, time.Hour)
	return o
}

// Verifier verifies identities against a fixed list of issuers. It is safe for concurrent use.
type Verifier struct {
	options     Options
	tokens      []tokenIssuer
	authorities []authority
	bearers     map[[32]byte]Identity
	closed      sync.Once
}

type tokenIssuer struct {
	Issuer
	cache *keyCache
}

type authority struct {
	name  string
	roots *x509.CertPool
}

// NewVerifier starts to fetch the issuers' keys and returns without waiting for them. The caller must Close the result.
func NewVerifier(issuers []Issuer, options Options) (*Verifier, error) {
	return (&Verifier{options: options.withDefaults()}).Reload(issuers)
}

// Reload returns a second verifier, which shares the caches of the issuers whose source of keys is unchanged. Both must be closed.
func (v *Verifier) Reload(issuers []Issuer) (*Verifier, error) {
	next := &Verifier{options: v.options, bearers: map[[32]byte]Identity{}}
	for n, issuer := range issuers {
		if err := issuer.Check(issuers[:n]...); err != nil {
			return nil, fmt.Errorf("issuer %s: %w", issuer.Name, err)
		}
		next.add(issuer)
	}
	for n := range next.tokens {
		next.tokens[n].cache = v.cacheFor(next.tokens[n].Issuer)
	}
	return next, nil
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

func (v *Verifier) cacheFor(issuer Issuer) *keyCache {
	for _, old := range v.tokens {
		if sameKeySource(old.Issuer, issuer) && old.cache.retain() {
			return old.cache
		}
	}
	return newKeyCache(issuer, v.options)
}

// Close ends the background work that no other verifier shares. Calls of Verify that are under way finish with the cached keys.
func (v *Verifier) Close() {
	v.closed.Do(func() {
		for _, issuer := range v.tokens {
			issuer.cache.release()
		}
	})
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
		return Identity{}, refuse(TokenTooLarge, "have the issuer put fewer claims into it",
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

// Status is the state of the keys of one issuer of tokens.
type Status struct {
	Issuer string
	Keys   int   // number of usable keys; at 0 the issuer's tokens are refused
	Err    error // error of the last fetch; always set if Keys is 0
}

// Status reports on the issuers of tokens, in their order.
func (v *Verifier) Status() []Status {
	var all []Status
	for _, issuer := range v.tokens {
		keys, err := issuer.cache.current()
		all = append(all, Status{issuer.Name, len(keys), err})
	}
	return all
}

// Wait returns when the first fetch of every issuer has succeeded or failed, or when ctx ends.
func (v *Verifier) Wait(ctx context.Context) {
	for _, issuer := range v.tokens {
		select {
		case <-issuer.cache.first:
		case <-ctx.Done():
		}
	}
}
