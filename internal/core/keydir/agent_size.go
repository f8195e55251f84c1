package keydir

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/signer"
)

// An ssh-agent signs only a limited number of bytes, and far fewer if its key is in a hardware token. So if the operator's key is in an ssh-agent,
// an account keeps room for spareRevocations revocations, of revocationBytes bytes of JSON each.
const spareRevocations, revocationBytes = 32, 70

// CheckSize refuses an account that is too large for the agent to sign. size is the length of its JWT, and revocations is how many the JWT has.
// Existing revocations count against the reserved room, so that they never block a change that fits.
func (a *Agent) CheckSize(account string, size, revocations int) error {
	room := max(0, spareRevocations-revocations)
	need := size
	if room > 0 {
		need += base64.RawURLEncoding.EncodedLen(len(`"revocations":{},`) + room*revocationBytes)
	}
	limit := cmp.Or(a.record.Limit, signer.TokenLimit) // without --agent-limit, assume a hardware token
	if need <= limit {
		return nil
	}
	hint := "move some profiles to another account"
	if a.record.Limit == 0 {
		hint = fmt.Sprintf("that is what a token signs; if the key is in none, add --agent-limit %d; otherwise %s", signer.AgentLimit, hint)
	}
	return exit.Refused(fmt.Errorf("account %s: %w for the operator's key in the ssh-agent: it needs %d bytes, with room for %d revocations, "+
		"but the limit is %d", account, ErrTooLarge, need, room, limit), hint)
}

// CheckSigner runs [Agent.CheckSize] and [Dir.SignerReady] for the key that signs the directory's accounts. A key in a file always passes.
func (d *Dir) CheckSigner(account string, size, revocations int) error {
	if key, err := AgentKey(d, d.SignerKey()); key == nil { // the key is not in an agent, or cannot be read
		return err
	}
	a, err := AgentOf(d)
	if err != nil {
		return err
	}
	return cmp.Or(a.CheckSize(account, size, revocations), d.SignerReady())
}

// SignerReady fails if the key that signs the directory's accounts belongs in an agent, and is not there.
func (d *Dir) SignerReady() error {
	key, err := AgentKey(d, d.SignerKey())
	if key != nil {
		err = key.Ready()
	}
	if err != nil {
		return fmt.Errorf("operator key: %w", err)
	}
	return nil
}

// AgentKey returns a stored key if it is in an agent, or else nil.
func AgentKey(d *Dir, public string) (*signer.Key, error) {
	key, err := d.key(public)
	if errors.Is(err, ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer key.Wipe()
	agentKey, _ := key.(*signer.Key)
	return agentKey, nil
}
