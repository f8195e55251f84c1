// Package live holds the current rules of a logins file, and reloads them when the files change. [Rules.Decide] and [Decision.Mint] are
// the whole path from a token to a user JWT. The auth callout and every other service that accepts tokens use them.
package live

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/check"
	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/internal/login/rows"
)

// Config says where the rules come from. Only Fetched may be nil.
type Config struct {
	Load     func() (*login.Rules, error)       // reads rules and contract, at the start and at each reload
	Check    func(old, next *login.Rules) error // rejects rules that the process cannot use; old is nil at the start
	Reloaded func(error)                        // called after each reload, with nil on success
	Fetched  func(issuer string, err error)     // called after each fetch of an issuer's keys
	Log      *slog.Logger
}

// Rules are the current rules. They are safe for concurrent use.
type Rules struct {
	config  Config
	current atomic.Pointer[ruleset]

	reloading sync.Mutex
	digest    string // hash of the files, taken before the last load
	text      []byte // the logins file as last loaded; nil during Reload, so that an explicit reload accepts a truncated file
	failure   string // error of the last load, or ""
}

// ruleset is the state that a reload swaps atomically.
type ruleset struct {
	rules    *login.Rules
	verifier *identity.Verifier
	trials   func() []check.Trial // runs them once, after the swap, so that they delay no revocation
}

// New loads the rules. The caller must Close them.
func New(c Config) (*Rules, error) {
	r := &Rules{config: c}
	verifier, err := identity.NewVerifier(nil, identity.Options{OnFetch: r.fetched})
	if err != nil {
		return nil, err
	}
	r.current.Store(&ruleset{verifier: verifier})
	if err := r.load(nil); err != nil {
		return nil, err
	}
	return r, nil
}

func (r *Rules) fetched(issuer string, err error) {
	if err != nil {
		r.config.Log.Warn("key fetch failed", "issuer", issuer, "error", ForLog(err.Error()))
	}
	if r.config.Fetched != nil {
		r.config.Fetched(issuer, err)
	}
}

// Close stops fetching the issuers' keys.
func (r *Rules) Close() {
	r.reloading.Lock()
	defer r.reloading.Unlock()
	r.current.Load().verifier.Close()
}

// Current returns the rules that were loaded last.
func (r *Rules) Current() *login.Rules { return r.current.Load().rules }

// Tried returns the current rules of r, and how they have fared with their samples.
func Tried(r *Rules) (*login.Rules, []check.Trial) {
	set := r.current.Load()
	return set.rules, set.trials()
}

// Keys reports on the keys of the issuers of tokens.
func (r *Rules) Keys() []identity.Status { return r.current.Load().verifier.Status() }

// WaitForKeys waits a few seconds for the first fetch of the issuers' keys, so that a new instance does not refuse valid tokens.
func (r *Rules) WaitForKeys() { r.current.Load().waitForKeys() }

const keysWait = 5 * time.Second

func (s *ruleset) waitForKeys() {
	ctx, cancel := context.WithTimeout(context.Background(), keysWait)
	defer cancel()
	s.verifier.Wait(ctx)
}

// Decision is the grant for an identity, before its required rows are checked.
type Decision struct {
	*login.Grant
	Who     identity.Identity // set whenever the identity was verified, even if the rules refuse it
	Rules   *login.Rules      // those that have decided
	UserKey string
	At      time.Time
}

// Decide verifies an identity and applies the rules. A concurrent reload does not affect it. Every error is an [*identity.Refusal].
func (r *Rules) Decide(ctx context.Context, p identity.Presented, conn login.Connection) (d Decision, err error) {
	set := r.current.Load()
	who, err := set.verifier.Verify(ctx, p, time.Now())
	if err != nil {
		return d, err
	}
	return DecideFor(set.rules, who, conn)
}

// Match is the first part of [Rules.Decide]: it fails if the identity cannot be verified, or if no rule grants it a profile.
func (r *Rules) Match(ctx context.Context, p identity.Presented) error {
	set := r.current.Load()
	who, err := set.verifier.Verify(ctx, p, time.Now())
	if err == nil {
		_, err = set.rules.Match(&who)
	}
	return err
}

// DecideFor is [Rules.Decide] for an identity that is already verified.
func DecideFor(rules *login.Rules, who identity.Identity, conn login.Connection) (d Decision, err error) {
	d = Decision{Who: who, Rules: rules, UserKey: conn.UserKey, At: time.Now()}
	d.Grant, err = rules.Decide(&who, conn, d.At)
	return d, err
}

// Signer signs the users of one account. A [*mint.Issuer] is one.
type Signer interface {
	Mint(mint.Request) (*mint.Credential, error)
}

// Mint reads the required rows, and signs a user JWT that expires no later than they do.
func (d Decision) Mint(ctx context.Context, reader *rows.Reader, signer Signer) (*mint.Credential, error) {
	end, err := reader.Check(ctx, d.Needs, d.At)
	if err != nil {
		return nil, err
	}
	d.EndBy(end)
	return signer.Mint(d.Request(d.UserKey, d.At))
}

const (
	longestText    = 2048 // maximum bytes of a logged value
	shortestSecret = 8    // shorter secrets are not redacted, or a client could garble the log with a one-letter password
)

// ForLog removes the client's secrets from a text and truncates it.
func ForLog(text string, secrets ...string) string {
	for _, secret := range secrets {
		if len(secret) >= shortestSecret {
			text = strings.ReplaceAll(text, secret, "[token]")
		}
	}
	if len(text) <= longestText {
		return text
	}
	return strings.ToValidUTF8(text[:longestText], "") + "…"
}
