package refmesh

import (
	"crypto/rand"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// Every user has the same owner. An agent has the role, and may read and post in both channels.
const (
	Owner        = "local"
	Role         = "reviewer"
	Channel      = "general"
	OtherChannel = "review"
)

// Issuer signs users of one space.
type Issuer struct {
	Space   string
	Account string        // the account's public key
	Key     nkeys.KeyPair // the account's key, or one of its signing keys
}

// User is a credentials file. Its client needs the inbox prefix "_INBOX_" + Key.
type User struct {
	Path string
	Key  string // the public nkey, which is also the actor, or the id in v0.3
	UID  string // the lifecycle; only the current agent has one
	JWT  string
}

// V03Agent writes an agent's credentials to path, as the reference did for Cotal v0.3: without tags, owner or lifecycle.
func V03Agent(t testing.TB, path string, by Issuer) User {
	t.Helper()
	return by.sign(t, path, v03Agent)
}

// V03Observer is V03Agent for an observer.
func V03Observer(t testing.TB, path string, by Issuer) User {
	t.Helper()
	return by.sign(t, path, v03Observer)
}

// V03Admin is V03Agent for an admin.
func V03Admin(t testing.TB, path string, by Issuer) User {
	t.Helper()
	return by.sign(t, path, v03Admin)
}

func (by Issuer) sign(t testing.TB, path string, p profile) User {
	t.Helper()
	key, id := newKey(t, nkeys.PrefixByteUser)
	u := User{Path: path, Key: id}
	if strings.Contains(p.pub, "{uid}") {
		u.UID = strings.ToLower(rand.Text() + rand.Text())[:31]
	}
	names := strings.NewReplacer("{s}", by.Space, "{key}", id, "{uid}", u.UID, "{role}", Role,
		"{owner}", Owner, "{o.a}", Owner+"."+id, "{o-a}", Owner+"-"+id)

	c := jwt.NewUserClaims(id)
	c.Name, c.IssuerAccount = p.name, by.Account
	c.Tags = expand(p.tags, names) // not Tags.Add: the actor must keep its upper case
	c.Pub.Allow, c.Pub.Deny, c.Sub.Allow = expand(p.pub, names), expand(p.deny, names), expand(p.sub, names)
	if p.lifetime > 0 {
		c.Expires = time.Now().Add(p.lifetime).Unix()
	}
	u.JWT = natstest.Must(c.Encode(by.Key))(t)
	write(t, path, natstest.Must(jwt.FormatUserConfig(u.JWT, natstest.Must(key.Seed())(t)))(t))
	return u
}

// expand splits a list at white space, and fills in the names.
func expand(list string, names *strings.Replacer) []string {
	var out []string
	for entry := range strings.FieldsSeq(strings.ReplaceAll(names.Replace(list), "{channel}", "{"+Channel+","+OtherChannel+"}")) {
		out = append(out, alternatives(entry)...)
	}
	return out
}

// alternatives turns "a.{b,c}" into "a.b" and "a.c", as a shell does. Braces do not nest.
func alternatives(entry string) []string {
	before, rest, found := strings.Cut(entry, "{")
	if !found {
		return []string{entry}
	}
	choices, after, _ := strings.Cut(rest, "}")
	var out []string
	for choice := range strings.SplitSeq(choices, ",") {
		out = append(out, alternatives(before+choice+after)...)
	}
	return out
}

// Changed writes a copy of a user's credentials to path, with the same key and changed claims.
func Changed(t testing.TB, path string, by Issuer, u User, edit func(*jwt.UserClaims)) User {
	t.Helper()
	key := natstest.Must(jwt.ParseDecoratedUserNKey(natstest.Must(os.ReadFile(u.Path))(t)))(t)
	c := natstest.Must(jwt.DecodeUserClaims(u.JWT))(t)
	edit(c)
	u.Path, u.JWT = path, natstest.Must(c.Encode(by.Key))(t)
	write(t, path, natstest.Must(jwt.FormatUserConfig(u.JWT, natstest.Must(key.Seed())(t)))(t))
	return u
}
