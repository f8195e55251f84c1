package cbqsd

import (
	"errors"
	"fmt"

	"github.com/cotalctl/cotalctl/broker/cbqs/native"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/core/minting"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// MintGrant verifies a grant and mints its NATS credential. r names the space, and the holder's key file if the caller has it.
func MintGrant(env *space.Env, r minting.Request, g *cbqs.Grant, s *cbqs.Snapshot) (*minting.Minted, error) {
	o, err := native.Compile(g, s, env.Now())
	if err != nil {
		return nil, err
	}
	r.Profile, r.User, r.Values, r.MaxPayload = native.Profile, o.User, o.Params, o.MaxPayload
	r.Window = credential.Window{NotBefore: o.NotBefore, Expires: o.Expires}
	minted, err := minting.Mint(env, r)
	if gate, ok := errors.AsType[*mint.GateError](err); ok {
		err = fmt.Errorf("%w: the JWT has %d bytes; the limit is %d", native.ErrTooLarge, gate.Size, gate.Gate)
	}
	return minted, err
}
