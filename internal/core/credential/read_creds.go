package credential

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/mint"
)

// Credential describes the credential in a .creds or .jwt file, using only its JWT. Of several users it takes the first, as clients do.
func Credential(path string) (keydir.Issued, error) {
	all, err := Credentials(path)
	if err != nil {
		return keydir.Issued{}, err
	}
	return all[0], nil
}

// Credentials is [Credential] for every user of the file.
func Credentials(path string) (all []keydir.Issued, err error) {
	data, err := source.ReadFile(path)
	if err != nil {
		return nil, err
	}
	for _, text := range mint.SplitUsers(data) {
		one, err := recordIn(path, text)
		if err != nil {
			return nil, err
		}
		all = append(all, one)
	}
	return all, nil
}

func recordIn(path string, data []byte) (_ keydir.Issued, err error) {
	var c *jwt.UserClaims
	if parsed, perr := mint.ReadCreds(data); perr == nil {
		c = parsed.Claims
	} else if c, err = jwt.DecodeUserClaims(strings.TrimSpace(string(data))); err != nil {
		if filepath.Ext(path) == ".creds" {
			err = perr
		} else {
			err = errors.New("it contains no user JWT with a valid signature")
		}
		return keydir.Issued{}, fmt.Errorf("%s: %w", show.Path(path), err)
	}
	return RecordOf(c), nil
}

// Decode returns the claims in the text of a .creds or .jwt file. They are empty if it has no user JWT.
func Decode(text []byte) *jwt.UserClaims {
	token, _ := jwt.ParseDecoratedJWT(text) // it never fails
	claims, err := jwt.DecodeUserClaims(strings.TrimSpace(token))
	if err != nil {
		return &jwt.UserClaims{}
	}
	return claims
}

// RecordOf converts the claims of a user JWT to the record that is kept of an issued credential.
func RecordOf(c *jwt.UserClaims) keydir.Issued {
	return keydir.Issued{User: c.Subject, Account: cmp.Or(c.IssuerAccount, c.Issuer), Issuer: c.Issuer, Profile: c.Name, Tags: c.Tags,
		IssuedAt: c.IssuedAt, Expires: cmp.Or(c.Expires, Never)}
}

// Never is the expiry time recorded for a credential that does not expire.
const Never = 1<<62 - 1

// ReadUserKey returns the raw seed and the public key of the user in a .creds file or a seed file. It refuses a file with two users.
func ReadUserKey(path string) (seed []byte, public string, err error) {
	const hint = "name the user's .creds file, or a file with its seed"
	data, err := source.ReadFile(path)
	if err != nil {
		return nil, "", exit.Failed(err, hint)
	}
	var bad *mint.CredsError
	if _, err := mint.ReadCreds(data); errors.As(err, &bad) && (bad.Fault == mint.FaultTwoUsers || bad.Fault == mint.FaultMismatch) {
		return nil, "", exit.Failed(fmt.Errorf("%s contains parts of two credentials", show.Path(path)), hint)
	}
	kp, err := jwt.ParseDecoratedUserNKey(data)
	if err != nil {
		return nil, "", exit.Failed(fmt.Errorf("%s contains no user seed", show.Path(path)), hint)
	}
	defer kp.Wipe()
	if seed, err = kp.Seed(); err != nil {
		return nil, "", err
	}
	if _, seed, err = nkeys.DecodeSeed(seed); err != nil {
		return nil, "", err
	}
	public, err = mint.UserPublic(seed)
	return seed, public, err
}

// ClaimsIn returns the claims in a .creds file, or nil if the file is missing or holds anything else.
func ClaimsIn(path string) *jwt.UserClaims {
	data, err := source.ReadFile(path)
	if err != nil {
		return nil
	}
	parsed, err := mint.ReadCreds(data)
	if err != nil {
		return nil
	}
	return parsed.Claims
}
