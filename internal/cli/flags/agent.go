package flags

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/signer"
)

// AgentFlags say which new keys of a space directory are in an ssh-agent. The directory remembers them.
type AgentFlags struct {
	AgentKeys  string   `group:"Keys in an ssh-agent:" help:"Public Ed25519 keys of the agent, as ssh-add -L lists them, from which new keys are taken. See cotalctl explain signers." placeholder:"FILE"`
	AgentFor   []string `group:"Keys in an ssh-agent:" help:"Which new keys: operator, accounts, signing, or none. Default: as before, at first operator,accounts; a rotation adds its own kind." placeholder:"KIND"`
	AgentLimit int      `group:"Keys in an ssh-agent:" help:"The most bytes that the agent signs: 260000 unless a key is in a token. Default: as before, at first 10000." placeholder:"BYTES"`
}

// OfferKeys reads the flags into a. also is the kind of key that the command replaces, or "".
func (f AgentFlags) OfferKeys(a *app.App, also string) error {
	offer := keydir.Offer{For: f.AgentFor, Also: also, Limit: f.AgentLimit}
	if slices.Equal(f.AgentFor, []string{"none"}) {
		offer.For = []string{}
	} else if a.Given["agent-for"] && len(f.AgentFor) == 0 {
		offer.For = []string{""}
	}
	for _, kind := range offer.For {
		if !slices.Contains(keydir.Kinds, kind) {
			return exit.Usage(fmt.Errorf("--agent-for must be none, or some of %s, not %q", strings.Join(keydir.Kinds, ", "), kind),
				source.Suggest(kind, keydir.Kinds))
		}
	}
	if a.Given["agent-limit"] && (f.AgentLimit < 1 || f.AgentLimit > signer.AgentLimit) {
		return exit.Usage(fmt.Errorf("--agent-limit must be 1 to %d, not %d", signer.AgentLimit, f.AgentLimit), "")
	}
	if a.Given["agent-keys"] {
		text, err := a.ReadFile(f.AgentKeys)
		if err != nil {
			return err
		}
		if offer.Keys, err = signer.ParseList(show.Path(f.AgentKeys), text); err != nil {
			return err
		}
	}
	a.Agent = offer
	return nil
}
