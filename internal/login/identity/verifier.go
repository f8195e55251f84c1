package identity

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/cotalctl/cotalctl/internal/base/slice"
)

// MaxToken is the size in bytes of the largest token that is read.
const MaxToken = 64 << 10

// Options set how key sets are cached. A zero field selects the default.
type Options struct {
	Refresh  time.Duration // time between background fetches; default 1m
	Cooldown time.Duration // least time between fetches caused by tokens, and longest pause after a failed fetch; default 10s
	Timeout  time.Duration // limit for one fetch, including discovery; default 10s
	MaxWait  time.Duration // how long after the start of a fetch logins still wait for it; default 1s
	MaxAge   time.Duration // how long keys stay valid after the last successful fetch; default 1h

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

func (v *Verifier) cacheFor(issuer Issuer) *keyCache {
	for _, old := range v.tokens {
		if sameKeySource(old.Issuer, issuer) && old.cache.retain() {
			return old.cache
		}
	}
	return newKeyCache(issuer, v.options)
}

// Close stops fetching keys, except for caches that another verifier shares. Calls of Verify that are under way finish with the cached keys.
func (v *Verifier) Close() {
	v.closed.Do(func() {
		for _, issuer := range v.tokens {
			issuer.cache.release()
		}
	})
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
		usable := slice.Filter(keys, func(key jose.JSONWebKey) bool {
			return slices.ContainsFunc(issuer.Algorithms, func(algorithm string) bool { return fits(key, algorithm) })
		})
		if len(usable) == 0 && err == nil {
			err = errors.New("none of its keys is for " + strings.Join(issuer.Algorithms, " or "))
		}
		all = append(all, Status{issuer.Name, len(usable), err})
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
