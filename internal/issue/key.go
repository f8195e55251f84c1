package issue

import (
	"errors"
	"fmt"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/mint"
	"github.com/cotalctl/cotalctl/internal/show"
	"github.com/cotalctl/cotalctl/internal/source"
)

// ReadUserKey returns the raw seed and the public key of the user in a .creds file or a seed file. It refuses a file with two users.
func ReadUserKey(path string) (seed []byte, public string, err error) {
	const hint = "name the user's .creds file, or a file with its seed"
	data, err := source.ReadFile(path)
	if err != nil {
		return nil, "", exit.Failed(err, hint)
	}
	var bad *mint.CredsError
	if _, err := mint.ReadCreds(data); errors.As(err, &bad) && (bad.Fault == mint.FaultTwoUsers || bad.Fault == mint.FaultMismatch) {
		return nil, "", exit.Failed(fmt.Errorf("%s holds parts of two credentials", show.Path(path)), hint)
	}
	kp, err := jwt.ParseDecoratedUserNKey(data)
	if err != nil {
		return nil, "", exit.Failed(fmt.Errorf("%s holds no user seed", show.Path(path)), hint)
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
