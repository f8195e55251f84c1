package inventory

import (
	"crypto/sha256"
	"iter"
	"maps"
	"os"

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
	claims  jwt.Claims
	sum     [sha256.Size]byte // of the token
	size    int
	unknown []string // see [Origin.UnknownFields]
}

func (r *reader) decodedOf(token string, claims jwt.Claims) *decoded {
	d := &decoded{claims: claims, sum: sha256.Sum256([]byte(token)), size: len(token)}
	if (!r.noUnknownFields || r.shared) && checkVersion(claims) == nil {
		d.unknown = unknownFields(token, claims)
	}
	return d
}

// decodeText reads one .creds file or one JWT, unless the cache has it. It does not change the reader.
func (r *reader) decodeText(text []byte, creds bool) (*decoded, error) {
	if d := r.cache.users[textID{sha256.Sum256(text), creds}]; d != nil {
		return d, nil
	}
	if !creds {
		token, claims, err := decodeJWT(text)
		if err != nil {
			return nil, err
		}
		return r.decodedOf(token, claims), nil
	}
	user, err := mint.ReadCreds(text)
	if err != nil {
		return nil, err
	}
	return r.decodedOf(user.JWT, user.Claims), nil
}

// decodingAhead yields the paths in order. Before that, it decodes the users in those files on all processors, some hundred at a time.
func (r *reader) decodingAhead(paths []string) iter.Seq2[int, string] {
	const chunk = 256
	return func(yield func(int, string) bool) {
		for i, path := range paths {
			if i%chunk == 0 {
				if !r.shared || r.cache.users == nil {
					r.cache.users = map[textID]*decoded{}
				}
				for _, found := range slice.Parallel(paths[i:min(len(paths), i+chunk)], r.decodeAhead) {
					maps.Copy(r.cache.users, found)
				}
			}
			if !yield(i, path) {
				return
			}
		}
	}
}

// decodeAhead decodes the user of a file that looks like a credential. Any error is left for the reader of its format to report.
func (r *reader) decodeAhead(path string) map[textID]*decoded {
	creds := Ext(path) == ".creds"
	if !creds && Ext(path) != ".jwt" {
		return nil
	}
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	text, _ := source.ReadFileUpTo(path, MaxCredential)
	if d, err := r.decodeText(text, creds); err == nil && d.claims.ClaimType() == jwt.UserClaim {
		return map[textID]*decoded{{sha256.Sum256(text), creds}: d}
	}
	return nil
}
