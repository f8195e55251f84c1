// Package creds reads and writes the credential file of an agent or an endpoint.
//
// It is a NATS .creds file, so other clients can use it: they take its first user, which is the agent. An endpoint's file has
// further users. Comment lines before the first say where the broker and the authority plane are.
package creds

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
)

// MaxBytes bounds a file.
const MaxBytes = 256 << 10

// File is a credential file.
type File struct {
	Server string // URLs of the broker, or ""
	Plane  string // URL of the authority plane, or ""
	Pin    string // identifies the certificate of both, if no CA has signed it; see exchange.Pinned
	Epoch  string // of the lifecycle, or ""
	Users  []User
}

// User is a user JWT with its seed, and what the JWT says. The broker checks the signature; this package does not.
type User struct {
	JWT, Seed string

	Key                string // the public key
	Issuer             string // the key that has signed the JWT
	Expires            time.Time
	Tags               []string
	Publish, Subscribe []string // allowed subjects; empty for a user of a scoped key
}

// String returns the public key only, to keep the secrets out of logs.
func (u User) String() string { return "user " + u.Key }

// GoString returns the same text as String.
func (u User) GoString() string { return u.String() }

// Tag returns the value of a tag such as "profile", or "".
func (u User) Tag(name string) string {
	for _, tag := range u.Tags {
		if value, ok := strings.CutPrefix(tag, name+":"); ok {
			return value
		}
	}
	return ""
}

// Inbox is the prefix of the subjects on which the user may get replies.
func (u User) Inbox() string {
	if i := slices.IndexFunc(u.Subscribe, func(s string) bool { return strings.HasPrefix(s, "_INBOX_") }); i >= 0 {
		return strings.TrimSuffix(u.Subscribe[i], ".>")
	}
	return "_INBOX_" + u.Key
}

var (
	blocks   = lazy.Regexp(`(?m)^\s*-{3,}BEGIN (NATS USER JWT|USER NKEY SEED)-{3,}\s+([\w.=-]+)\s+-{3,}END`)
	begins   = lazy.Regexp(`(?m)^\s*-{3,}BEGIN (NATS USER JWT|USER NKEY SEED)`)
	comments = lazy.Regexp(`(?m)^# (server|plane|pin|epoch): *(\S+)`)
)

// Parse parses a credential file. Its errors never quote the file.
func Parse(text []byte) (File, error) {
	var f File
	if len(text) > MaxBytes {
		return f, fmt.Errorf("a credential file may have at most %d bytes", MaxBytes)
	}
	text = bytes.TrimPrefix(text, []byte("\uFEFF"))
	for _, line := range comments().FindAllSubmatch(text, -1) {
		*map[string]*string{"server": &f.Server, "plane": &f.Plane, "pin": &f.Pin, "epoch": &f.Epoch}[string(line[1])] = string(line[2])
	}
	found := blocks().FindAllSubmatch(text, -1)
	if begun := len(begins().FindAllIndex(text, -1)); begun > len(found) || len(found)%2 != 0 { // a truncated file would connect with only some of its users
		return f, errors.New("the file is cut off or damaged: each user JWT must be followed by its seed")
	} else if begun == 0 {
		return f, errors.New("this is not a credential file, which has each user JWT followed by its seed")
	}
	for pair := range slices.Chunk(found, 2) {
		u, err := NewUser(string(pair[0][2]), string(pair[1][2]))
		if err != nil {
			return f, fmt.Errorf("user %d: %w", len(f.Users)+1, err)
		}
		f.Users = append(f.Users, u)
	}
	return f, nil
}

// NewUser parses a JWT, and checks that the seed belongs to its user.
func NewUser(jwt, seed string) (User, error) {
	var claims struct {
		Sub, Iss string
		Exp      int64
		Nats     struct {
			Tags     []string
			Pub, Sub struct{ Allow []string }
		}
	}
	parts := strings.Split(jwt, ".")
	payload, err := base64.RawURLEncoding.DecodeString(parts[len(parts)/2])
	if len(parts) != 3 || err != nil || json.Unmarshal(payload, &claims) != nil {
		return User{}, errors.New("the JWT is damaged")
	}
	key, err := nkeys.FromSeed([]byte(seed))
	if err != nil {
		return User{}, errors.New("the seed is damaged")
	}
	if public, err := key.PublicKey(); err != nil || public != claims.Sub {
		return User{}, errors.New("the seed belongs to another user than the JWT")
	}
	u := User{JWT: jwt, Seed: seed, Key: claims.Sub, Issuer: claims.Iss, Tags: claims.Nats.Tags, Publish: claims.Nats.Pub.Allow, Subscribe: claims.Nats.Sub.Allow}
	if claims.Exp != 0 {
		u.Expires = time.Unix(claims.Exp, 0)
	}
	return u, nil
}

// Text is the content of the file.
func (f File) Text() []byte {
	var text []byte
	for _, line := range [][2]string{{"server", f.Server}, {"plane", f.Plane}, {"pin", f.Pin}, {"epoch", f.Epoch}} {
		if line[1] != "" {
			text = fmt.Appendf(text, "# %s: %s\n", line[0], line[1])
		}
	}
	for _, u := range f.Users {
		text = fmt.Appendf(text, "-----BEGIN NATS USER JWT-----\n%s\n------END NATS USER JWT------\n\n"+
			"-----BEGIN USER NKEY SEED-----\n%s\n------END USER NKEY SEED------\n\n", u.JWT, u.Seed)
	}
	return text
}
