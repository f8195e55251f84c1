package audittest

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// ManyTags returns n values for each of the tags ch and x.
func ManyTags(n int) []string {
	var out []string
	for i := range n {
		out = append(out, fmt.Sprint("ch:", i), fmt.Sprint("x:", i))
	}
	return out
}

// PubAllow adds publish allow entries.
func PubAllow(entries ...string) func(*jwt.UserClaims) {
	return func(uc *jwt.UserClaims) { uc.Pub.Allow = append(uc.Pub.Allow, entries...) }
}

// SubAllow adds subscribe allow entries.
func SubAllow(entries ...string) func(*jwt.UserClaims) {
	return func(uc *jwt.UserClaims) { uc.Sub.Allow = append(uc.Sub.Allow, entries...) }
}

// Edits combines edits.
func Edits(edits ...func(*jwt.UserClaims)) func(*jwt.UserClaims) {
	return func(uc *jwt.UserClaims) {
		for _, f := range edits {
			f(uc)
		}
	}
}

// SubDeny adds subscribe deny entries.
func SubDeny(entries ...string) func(*jwt.UserClaims) {
	return func(uc *jwt.UserClaims) { uc.Sub.Deny = append(uc.Sub.Deny, entries...) }
}

// Untagged removes all tags, and so the profile.
func Untagged(uc *jwt.UserClaims) { uc.Tags = nil }

// Values returns parameters for any profile.
func Values(profile string) map[string]any {
	switch profile {
	case "worker":
		return Worker()
	case "server":
		return Server()
	case "courier":
		return Courier()
	}
	return map[string]any{}
}

// Creds makes a .creds file of a worker and returns it with its seed.
func Creds(t *testing.T, c *contract.Contract, edit ...func(*jwt.UserClaims)) (data, seed []byte) {
	t.Helper()
	key, uc := NewKey(t, nkeys.CreateUser), User(t, c, "worker", Worker(), edit...)
	uc.Subject = PublicKey(t, key)
	seed, err := key.Seed()
	Must(t, err)
	data, err = jwt.FormatUserConfig(string(Signed(t, uc)), seed)
	Must(t, err)
	return data, seed
}

// WorkerJSON returns the JSON of a worker's compiled set after an edit.
func WorkerJSON(t *testing.T, c *contract.Contract, edit func(*compile.PermissionSet)) []byte {
	t.Helper()
	_, set := Compiled(t, c, "worker", Worker())
	edit(set)
	return SetJSON(t, set)
}

// Now returns the audit time for tests. It is a minute ahead, so that new credentials are already valid.
func Now() time.Time { return time.Now().Add(time.Minute) }

// Compiled returns a scope and its permission set.
func Compiled(t testing.TB, c *contract.Contract, profile string, values map[string]any) (*compile.Scope, *compile.PermissionSet) {
	t.Helper()
	topology, _ := c.Topology("")
	values["space"], values["conn"] = "main", "nonce1"
	s, err := compile.NewScope(c, topology, c.Profiles[profile], compile.Input{Values: values})
	Must(t, err)
	set, err := compile.Compile(s, "")
	Must(t, err)
	return s, set
}

// Worker returns parameters for the profile worker.
func Worker() map[string]any {
	return map[string]any{"owner": "alice", "actor": "dev", "rooms": []any{"team", "ops"}}
}

// Courier returns parameters for the profile courier.
func Courier() map[string]any { return map[string]any{"route": "north"} }

// Server returns parameters for the profile server.
func Server() map[string]any { return map[string]any{"service": "calc", "epoch": "7"} }

// User returns the claims that minting would produce for a profile.
func User(t testing.TB, c *contract.Contract, profile string, values map[string]any, edit ...func(*jwt.UserClaims)) *jwt.UserClaims {
	t.Helper()
	s, set := Compiled(t, c, profile, values)
	tags, err := s.Tags()
	Must(t, err)
	uc := jwt.NewUserClaims(PublicKey(t, NewKey(t, nkeys.CreateUser)))
	uc.Name, uc.Permissions, uc.Tags = profile+"1", set.JWT(), tags
	uc.Expires = time.Now().Add(time.Hour).Unix()
	uc.AllowedConnectionTypes = jwt.StringList{jwt.ConnectionTypeStandard, jwt.ConnectionTypeWebsocket}
	for _, f := range edit {
		f(uc)
	}
	return uc
}

// Signed encodes claims with a fresh account key.
func Signed(t testing.TB, uc jwt.Claims) []byte {
	t.Helper()
	create := nkeys.CreateAccount
	if _, account := uc.(*jwt.AccountClaims); account {
		create = nkeys.CreateOperator
	}
	token, err := uc.Encode(NewKey(t, create))
	Must(t, err)
	return []byte(token)
}

// SetJSON returns the JSON of a compiled set.
func SetJSON(t *testing.T, set *compile.PermissionSet) []byte {
	t.Helper()
	data, err := json.Marshal(set.Document())
	Must(t, err)
	return data
}

// PubDeny adds publish deny entries.
func PubDeny(entries ...string) func(*jwt.UserClaims) {
	return func(uc *jwt.UserClaims) { uc.Pub.Deny = append(uc.Pub.Deny, entries...) }
}

// PubOnly replaces the publish permissions by an allow list.
func PubOnly(entries ...string) func(*jwt.UserClaims) {
	return func(uc *jwt.UserClaims) { uc.Pub = jwt.Permission{Allow: entries} }
}

// RandomList draws up to three entries of one to four tokens over an alphabet.
func RandomList(r *rand.Rand, alphabet []string) []string {
	out := make([]string, r.IntN(4))
	for i := range out {
		tokens := make([]string, 1+r.IntN(4))
		for k := range tokens {
			tokens[k] = alphabet[r.IntN(len(alphabet))]
		}
		if r.IntN(4) == 0 {
			tokens = append(tokens, ">")
		}
		out[i] = strings.Join(tokens, ".")
	}
	return out
}

// Unchanged leaves the claims as they were minted.
func Unchanged(*jwt.UserClaims) {}

// Expires sets the expiry, from now.
func Expires(d time.Duration) func(*jwt.UserClaims) {
	return func(uc *jwt.UserClaims) { uc.Expires = time.Now().Add(d).Unix() }
}
