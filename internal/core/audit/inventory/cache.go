package inventory

import (
	"bytes"
	"crypto/sha256"
	"iter"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/mint"
)

// Cache lets a second [Read] of the same files use the user JWTs that the first has decoded and verified. The zero value is empty.
type Cache struct{ users map[textID]*decoded }

// textID identifies the text that a JWT was decoded from.
type textID struct {
	sum   [sha256.Size]byte
	creds bool // it is a .creds file, whose seed was checked too
}

// decoded is a JWT with a valid signature.
type decoded struct {
	claims     jwt.Claims
	sum        [sha256.Size]byte // of the token
	size       int
	unknown    []string // see [Origin.UnknownFields]
	unknownSum string
}

// decodedOf describes a JWT. usual is true if it is known to have no unknown field.
func decodedOf(token string, claims jwt.Claims, usual bool) *decoded {
	d := &decoded{claims: claims, sum: sha256.Sum256([]byte(token)), size: len(token)}
	if !usual && checkVersion(claims) == nil {
		d.unknown, d.unknownSum = unknownFields(token, claims)
	}
	return d
}

// userFile is a file with one user, read and decoded before its turn.
type userFile struct {
	path string
	text []byte
	id   textID // it has a sum only if there is a cache
	user *decoded
}

// idOf leaves out the sum if there is no cache to look it up in.
func (r *reader) idOf(text []byte, creds bool) textID {
	if r.cache == nil {
		return textID{creds: creds}
	}
	return textID{sha256.Sum256(text), creds}
}

// decodeText reads one .creds file or one JWT, unless that was done ahead or the cache has it.
func (r *reader) decodeText(text []byte, creds bool) (*decoded, error) {
	if f := r.ahead; f != nil && f.id.creds == creds && bytes.Equal(f.text, text) {
		return f.user, nil
	}
	return r.decodeCached(text, r.idOf(text, creds))
}

// decodeCached reads one .creds file or one JWT, unless the cache has it. It does not change the reader.
func (r *reader) decodeCached(text []byte, id textID) (*decoded, error) {
	if r.cache != nil && r.cache.users[id] != nil {
		return r.cache.users[id], nil
	}
	if !id.creds {
		return decodeJWT(text)
	}
	user, err := mint.ReadCreds(text)
	if err != nil {
		return nil, err
	}
	return decodedOf(user.JWT, user.Claims, user.Usual), nil
}

// decodingAhead yields the paths in order. Before that, it decodes the users in those files on all processors, some hundred at a time.
// While it yields a path, r.ahead has that file, so that it is not read again.
func (r *reader) decodingAhead(paths []string) iter.Seq2[int, string] {
	const chunk = 256
	return func(yield func(int, string) bool) {
		var files []*userFile
		for i, path := range paths {
			if i%chunk == 0 {
				files = slice.Parallel(paths[i:min(len(paths), i+chunk)], r.decodeAhead)
			}
			r.ahead = files[i%chunk]
			if r.ahead != nil && r.cache != nil {
				r.cache.add(r.ahead)
			}
			if !yield(i, path) {
				return
			}
		}
	}
}

func (c *Cache) add(f *userFile) {
	if c.users == nil {
		c.users = map[textID]*decoded{}
	}
	c.users[f.id] = f.user
}

// decodeAhead decodes the user of a file that looks like a credential. Any error is left for the reader of its format to report.
func (r *reader) decodeAhead(path string) *userFile {
	creds := Ext(path) == ".creds"
	if !creds && Ext(path) != ".jwt" {
		return nil
	}
	text, err := source.ReadFileUpTo(path, MaxCredential)
	if err != nil {
		return nil
	}
	id := r.idOf(text, creds)
	if d, err := r.decodeCached(text, id); err == nil && d.claims.ClaimType() == jwt.UserClaim {
		return &userFile{path: path, text: text, id: id, user: d}
	}
	return nil
}
