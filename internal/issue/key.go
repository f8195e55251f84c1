package issue

import (
	"fmt"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/mint"
	"github.com/cotalctl/cotalctl/internal/show"
	"github.com/cotalctl/cotalctl/internal/source"
)

// ReadUserKey returns the raw seed and the public key of the user in a .creds file or a seed file.
func ReadUserKey(path string) (seed []byte, public string, err error) {
	const hint = "name the user's .creds file, or a file with its seed"
	data, err := source.ReadFile(path)
	if err != nil {
		return nil, "", exit.Failed(err, hint)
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
