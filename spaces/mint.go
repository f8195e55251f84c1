package spaces

import (
	"bytes"
	"context"
	"maps"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/core/minting"
	"github.com/cotalctl/cotalctl/internal/core/space/doctorinput"
	"github.com/cotalctl/cotalctl/internal/nats/lasting"
	"github.com/cotalctl/cotalctl/internal/nats/natserr"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/state"
)

// User asks for a credential. Only Profile is required, and the parameters that the profile has.
type User struct {
	Profile string
	// Params has a value for each placeholder of the profile, such as {"user": "alice"}. A value is a string, a bool or an integer, or a
	// slice or map of those.
	Params map[string]any
	// IDs fills placeholders with any text, such as {"user": "alice@example.com"}. Each stands for its [Token]. Give a placeholder
	// either here for all users, or in Params for all: a value there can equal the token of somebody's id.
	IDs map[string]string
	// TTL is how long the credential is valid. The default is the profile's lifetime, which for a policy is 30 days.
	TTL time.Duration
	// Account is for a profile that has permissions in several accounts. The default is its own.
	Account string

	// Key is the public key of a user who keeps its seed. The credential then has only a JWT. By default the user gets a new key.
	Key string
	// Renew is the text of an earlier credential, as [Credential.Creds] returns it. The new one has the same key, which must not be revoked.
	// Profile, Params and IDs must be given again.
	Renew []byte

	// Check runs the doctor's checks first, like cotalctl mint --server, and mints nothing if one fails. Otherwise no server is asked.
	Check bool
}

// Credential is what a client logs in with. Printing it or encoding it as JSON shows no secret. So send a remote client
// [Credential.Creds] and Inbox, which it passes to [nats.UserCredentialBytes] and [nats.CustomInboxPrefix].
type Credential struct {
	Name    string    // such as "web.alice"; for a contract only the name of the profile, so revoke it by Key
	Key     string    // the user's public key
	Inbox   string    // the inbox prefix that the client must set, or "" if it needs none
	Expires time.Time // zero if it never expires
	// Tokens has, for each placeholder of [User.IDs], what stands for it in subjects, keys and Name.
	Tokens map[string]string `json:",omitempty"`

	secret func() (creds []byte, token string) // a function, so that no formatting verb can show it
}

// Token returns the subject token for an id, as {CLAIM|token} of the callout does: "auth0|123" gives "auth0_7c123". Different ids give
// different tokens, also if they differ only in case.
func Token(id string) string { return subject.Encode(id) }

// Mint signs a credential and puts it on record, like cotalctl mint. It writes no other file. If name is "", the space is the directory's
// only one. The permissions are those of the policy or contract as last applied, also while another call applies a new one.
func (d *Dir) Mint(ctx context.Context, name string, u User) (*Credential, error) {
	var cred *Credential
	err := d.use(ctx, state.Edits, false, func(c call) (err error) {
		cred, err = c.mint(d.minter, name, u)
		return err
	})
	if err != nil { // a shared state may have failed to save the record
		return nil, err
	}
	return cred, nil
}

func (c call) mint(minter *minting.Minter, name string, u User) (*Credential, error) {
	r := minting.Request{Dir: c.Dir, Space: name, Profile: u.Profile, Account: u.Account, TTL: u.TTL}
	var seed []byte
	var err error
	if u.TTL != 0 && u.TTL < time.Second {
		return nil, invalid("User.TTL must be a second or more, not %v", u.TTL)
	}
	if r.User, seed, err = u.key(); err != nil {
		return nil, err
	}
	if u.Renew != nil {
		earlier, err := mint.ReadCreds(u.Renew)
		if err != nil {
			return nil, invalid("User.Renew is not the text of a credential: %v", err)
		}
		r.Earlier = earlier.Claims
	}
	if r.Values, err = u.values(); err != nil {
		return nil, err
	}
	for _, name := range sorted.Keys(u.IDs) {
		r.IDs = append(r.IDs, name+"="+u.IDs[name])
	}
	if u.Check {
		servers, err := c.running(checkTimeout)
		if err != nil {
			return nil, err
		}
		r.Server, r.Timeout, r.Options, r.Fit = servers.URLs, servers.Timeout, servers.Options, c.fit("", servers)
	}
	c.State.Reserve(1)
	m, err := minter.Mint(c.env, r)
	if err != nil {
		return nil, err
	}
	text, token := m.Text, m.JWT
	if seed != nil {
		if text, err = jwt.FormatUserConfig(token, seed); err != nil {
			return nil, err
		}
	}
	cred := &Credential{Name: m.Name, Key: m.PublicKey, Inbox: m.Inbox, secret: func() ([]byte, string) { return text, token }}
	cred.Tokens = maps.Clone(u.IDs)
	for name, id := range u.IDs {
		cred.Tokens[name] = Token(id)
	}
	if !mint.Unlimited(m.IssuedAt, m.Expires) {
		cred.Expires = time.Unix(m.Expires, 0)
	}
	return cred, nil
}

// running returns the servers with their URLs, also if those are of the broker that runs on the directory.
func (c call) running(timeout time.Duration) (connect.Servers, error) {
	servers, err := c.servers(timeout, false)
	if err != nil {
		return servers, err
	}
	return doctorinput.Login{Dir: c.Dir, Servers: servers}.Running(c.env.Context)
}

// key returns the key that the user keeps, and its seed if that is known. Both are empty for a new user.
func (u User) key() (public string, seed []byte, err error) {
	switch {
	case u.Key != "" && u.Renew != nil:
		return "", nil, invalid("User.Key cannot be used with User.Renew")
	case u.Key != "" && (!nkeys.IsValidPublicUserKey(u.Key) || strings.ContainsAny(u.Key, "\r\n")): // base32 skips line ends
		return "", nil, invalid("User.Key is not the public key of a user")
	case u.Renew == nil:
		return u.Key, nil, nil
	}
	pair, err := jwt.ParseDecoratedUserNKey(bytes.Clone(u.Renew))
	if err == nil {
		public, err = pair.PublicKey()
	}
	if err == nil {
		seed, err = pair.Seed()
	}
	if err != nil {
		return "", nil, invalid("User.Renew has no seed of a user")
	}
	return public, seed, nil
}

// values returns the parameters in the types that a parameter file gives.
func (u User) values() (map[string]any, error) {
	values := make(map[string]any, len(u.Params))
	for _, name := range sorted.Keys(u.Params) {
		value, ok := plain(reflect.ValueOf(u.Params[name]), 0)
		if !ok {
			return nil, invalid("parameter %s must be a string, a bool or an integer, or a slice or map of those, not %T", name, u.Params[name])
		}
		values[name] = value
	}
	return values, nil
}

// maxDepth stops at a value that contains itself.
const maxDepth = 16

func plain(v reflect.Value, depth int) (value any, ok bool) {
	switch kind := v.Kind(); {
	case depth > maxDepth:
	case kind == reflect.Interface:
		return plain(v.Elem(), depth+1)
	case kind == reflect.String:
		return v.String(), true
	case kind == reflect.Bool:
		return v.Bool(), true
	case v.CanInt():
		return strconv.FormatInt(v.Int(), 10), true
	case v.CanUint():
		return strconv.FormatUint(v.Uint(), 10), true
	case v.CanFloat() && v.Float() == math.Trunc(v.Float()) && math.Abs(v.Float()) < 1<<53: // an integer that was decoded from JSON
		return strconv.FormatInt(int64(v.Float()), 10), true
	case kind == reflect.Slice && v.Type().Elem().Kind() != reflect.Uint8:
		list := make([]any, v.Len())
		for i := range list {
			if list[i], ok = plain(v.Index(i), depth+1); !ok {
				return nil, false
			}
		}
		return list, true
	case kind == reflect.Map && v.Type().Key().Kind() == reflect.String:
		fields := map[string]any{}
		for key, element := range v.Seq2() {
			if fields[key.String()], ok = plain(element, depth+1); !ok {
				return nil, false
			}
		}
		return fields, true
	}
	return nil, false
}

// Creds returns the text of a .creds file, which has the user's secret seed. If [User.Key] was given, it has only the JWT.
func (c *Credential) Creds() []byte {
	creds, _ := c.texts()
	return bytes.Clone(creds)
}

// JWT returns the user's JWT. For a bearer, such as an MQTT client, it is the password.
func (c *Credential) JWT() string {
	_, token := c.texts()
	return token
}

// texts returns nothing for a credential that Mint has not returned, such as one that was decoded from JSON.
func (c *Credential) texts() (creds []byte, token string) {
	if c == nil || c.secret == nil {
		return nil, ""
	}
	return c.secret()
}

// Options returns the options of [nats.Connect] that log in and set the inbox prefix. If [User.Key] was given, they only set the prefix,
// and the client adds [nats.UserJWTAndSeed].
func (c *Credential) Options() []nats.Option {
	var options []nats.Option
	if creds := c.Creds(); bytes.Contains(creds, []byte("NKEY SEED")) {
		options = append(options, nats.UserCredentialBytes(creds))
	}
	if c != nil && c.Inbox != "" {
		options = append(options, nats.CustomInboxPrefix(c.Inbox))
	}
	return options
}

// Connect connects to the directory's servers, with the TLS settings of [Config], the credential's [Credential.Options], and then more.
// The connection leaves a silent server within 20 s, and otherwise has the defaults of nats.go.
// The context limits only the connecting. The error is [ErrRefused] if the servers refuse the credential.
func (d *Dir) Connect(ctx context.Context, cred *Credential, more ...nats.Option) (*nats.Conn, error) {
	var nc *nats.Conn
	err := d.use(ctx, state.Plans, true, func(c call) error {
		if cred.JWT() == "" {
			return invalid("the credential does not come from Mint, and has no secret")
		}
		servers, err := c.running(changeTimeout)
		if err != nil {
			return err
		}
		defaults := []nats.Option{lasting.UntilRefused, nats.MaxReconnects(nats.DefaultMaxReconnect), nats.ReconnectWait(nats.DefaultReconnectWait),
			nats.ReconnectBufSize(nats.DefaultReconnectBufSize)}
		nc, err = connect.To(ctx, servers.URLs, lasting.Options(slices.Concat(defaults, servers.Within(cred.Options()...), more)...)...)
		if err == nil {
			return nil
		}
		explained := connect.Explained("server "+connect.Redacted(servers.URLs), err)
		if natserr.Is(err, nats.ErrAuthorization) {
			return exit.Refused(explained, "")
		}
		return explained
	})
	if err != nil && nc != nil {
		nc.Close()
		return nil, err
	}
	return nc, err
}
