// Package credential turns a profile and its parameters into a credential: it compiles, checks the invariants and mints. Start at [Minter.Issue]
// in issue.go.
package credential

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"time"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/core/signer"
)

// Minter has the clock and the randomness that credentials are made with.
type Minter struct {
	Context context.Context
	Now     func() time.Time
	Rand    io.Reader
}

// Order describes one credential to mint.
type Order struct {
	Contract *contract.Contract
	Topology *contract.Topology
	Profile  *contract.Profile
	Account  string // "" means the profile's own account
	Input    compile.Input
	TTL      time.Duration
	Window   Window            // replaces TTL if Expires is set
	Gate     int               // JWT size limit in bytes; 0 means the profile's limit
	Template *compile.Template // the scope of the issuer's key; nil puts the permissions in the credential
	After    int64             // users issued up to this Unix time are revoked
	Name     string            // if "", the name is made from the profile and its values
	Key      string            // the user's public key; "" generates a new key
	Seed     []byte            // Key's raw seed; nil if only the user has it
	Marks    []string          // further tags, which no template reads
	Judge    *Judge            // if nil, the invariants are resolved for this one credential
	Sample   bool              // Input may be generated, so parameters that grant nothing are no error
}

// Window is the time in which a credential is valid. Fractions of a second are dropped.
type Window struct{ NotBefore, Expires time.Time }

// NewUserKey generates the raw seed of a user.
func (e Minter) NewUserKey() (seed []byte, public string, err error) {
	seed = make([]byte, 32)
	if _, err := io.ReadFull(e.Rand, seed); err != nil {
		return nil, "", fmt.Errorf("user key: %w", err)
	}
	public, err = mint.UserPublic(seed)
	return seed, public, err
}

// Issue compiles and mints a credential. The issuer is made by the caller, who holds the account's keys.
func (e Minter) Issue(o Order, issuer *mint.Issuer) (_ *mint.Credential, err error) {
	if o.Key == "" {
		if o.Seed, o.Key, err = e.NewUserKey(); err != nil {
			return nil, err
		}
	}
	o.Input.UserKey = o.Key
	scope, err := NewScope(o.Contract, o.Topology, o.Profile, o.Input)
	if err != nil {
		return nil, err
	}
	sets, err := o.Granted(scope, []string{o.Account})
	if err != nil {
		return nil, err
	}
	now, err := e.IssueTime(o.After)
	if err != nil {
		return nil, err
	}
	r := mint.Request{Set: sets[0], Profile: o.Profile, Name: cmp.Or(o.Name, o.UserName()), UserSeed: o.Seed, Now: now, TTL: o.TTL,
		Gate: cmp.Or(o.Gate, o.Contract.GateOf(o.Profile)), Scoped: o.Template != nil}
	if w := o.Window; !w.Expires.IsZero() {
		// An expired window must not result in a TTL of 0, which would select the profile's default.
		r.NotBefore, r.TTL = w.NotBefore, cmp.Or(time.Duration(w.Expires.Unix()-now.Unix())*time.Second, -time.Second)
	}
	if o.Seed == nil {
		r.UserPublic = o.Key
	}
	if r.Tags, err = o.Tags(scope); err != nil {
		return nil, err
	}
	r.Tags = append(r.Tags, o.Marks...)
	cred, err := o.mintTagged(issuer, r)
	if err != nil {
		return nil, o.addSuggestions(err, issuer, r)
	}
	return cred, nil
}

// Tags returns the credential's tags. With a template, it also checks that the tags give exactly the permissions that the parameters
// compile to.
func (o Order) Tags(scope *compile.Scope) ([]string, error) {
	if o.Template == nil {
		return scope.Tags()
	}
	tags, err := o.Template.UserTags(scope)
	if err == nil {
		err = o.Template.Same(scope, tags, o.Input.UserKey)
	}
	if err != nil {
		return nil, UnfitError{exit.Refused(err, "")}
	}
	return tags, nil
}

// longestWait limits how long minting waits for a revocation time to pass.
const longestWait = 3 * time.Second

// IssueTime returns the current time, waiting if needed until it is later than after, the time of a revocation of all users. The server
// rejects credentials issued in that second. A credential dated in the future would survive the next revocation.
func (e Minter) IssueTime(after int64) (time.Time, error) {
	now := e.Now()
	if now.Unix() > after {
		return now, nil
	}
	wait := time.Unix(after+1, 0).Sub(now)
	if wait <= longestWait {
		defer retry.Mention(e.Context, "the clock to pass the last revocation")()
		if err := retry.Sleep(e.Context, wait); err != nil {
			return now, err
		}
		if now = e.Now(); now.Unix() > after {
			return now, nil
		}
	}
	until, it := time.Unix(after, 0).UTC().Format(time.RFC3339), now.UTC().Format(time.RFC3339)
	return now, exit.Refused(fmt.Errorf("all users issued until %s are revoked, and the current time is %s", until, it),
		"mint after that time; if that time is wrong, check the clock of the machine that revoked")
}

// IssuerFrom is an issuer that signs with a key of an account.
func IssuerFrom(kp nkeys.KeyPair, account string) (*mint.Issuer, error) {
	if held, is := kp.(*signer.Key); is {
		return mint.NewSignerIssuer(held.Signer(), account)
	}
	seed, err := kp.Seed()
	if err != nil {
		return nil, err
	}
	return mint.NewIssuer(seed, account)
}

// UnfitError reports that a template cannot give a user the permissions that the user's parameters compile to.
type UnfitError struct{ error }

func (e UnfitError) Unwrap() error { return e.error }

// UserName returns the name in a credential. For a policy it is the profile followed by the string parameters in order of their names, such
// as web.alice.
func (o Order) UserName() string {
	if !o.Contract.Policy || o.Profile.Builtin {
		if o.Template != nil {
			return ""
		}
		return o.Profile.Name
	}
	name := o.Profile.Name
	for _, key := range sorted.Keys(o.Input.Values) {
		if text, ok := o.Input.Values[key].(string); ok && key != compile.SpaceParam {
			name += "." + text
		}
	}
	return name
}
