package rotate

import (
	"fmt"

	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/signer"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// rotation is one run of rotate signing-key.
type rotation struct {
	space.AccountUpdate
	keys []*keyRotation
}

// keyRotation is the state of one account's signing key rotation.
type keyRotation struct {
	name     string // the account's name in the topology
	account  *keydir.Account
	rotation *keydir.Rotation // nil if no rotation has begun
	seed     bool             // the new key's seed is stored
	overlap  bool             // the account has both keys
	dropped  bool             // the account has only the new key
}

func readRotation(s *space.Space, name string) (*keyRotation, error) {
	k := &keyRotation{name: name}
	id := keydir.AccountID(s.Topology.Accounts, name)
	var err error
	if k.account, err = s.Dir.Account(s.Name, id); err != nil {
		return nil, err
	}
	if k.rotation, err = s.Dir.Rotation(s.Name, id); err != nil || k.rotation == nil {
		return k, err
	}
	signers := k.account.Claims.SigningKeys
	k.overlap = signers.Contains(k.rotation.Old) && signers.Contains(k.rotation.New)
	k.dropped = !signers.Contains(k.rotation.Old) && signers.Contains(k.rotation.New)
	k.seed, err = s.Dir.HasSeed(k.rotation.New)
	return k, err
}

func keyAction(s *space.Space, k *keyRotation) provision.Action {
	return provision.Action{Kind: provision.KindKey, Name: s.AccountLabel(k.name) + " signing key", Account: k.name, Action: provision.None}
}

// refresh sets o.edit to the rotations in progress, and inspects the accounts again.
func (o *rotation) refresh(dropOld bool) error {
	o.Edit = space.AccountEdit{Rotations: map[string]*keydir.Rotation{}, DropOld: dropOld, Keep: true}
	for _, k := range o.keys {
		if k.rotation != nil && k.seed && (!dropOld || k.overlap || k.dropped) {
			o.Edit.Rotations[k.name] = k.rotation
		}
	}
	return o.InspectAccounts()
}

// newRotation reads the progress of the key rotation in one account, or in all if account is "", and inspects those accounts.
func newRotation(s *space.Space, account string, dropOld bool) (*rotation, error) {
	if err := s.MissedServers(); err != nil {
		return nil, err
	}
	names, err := s.ChosenAccounts(account)
	if err != nil {
		return nil, err
	}
	o := &rotation{space.AccountUpdate{Space: s}, make([]*keyRotation, len(names))}
	for i, name := range names {
		if o.keys[i], err = readRotation(s, name); err != nil {
			return nil, err
		}
	}
	return o, o.refresh(dropOld)
}

// ProfilesSign reports whether the space is a policy's, where the account's key signs only full credentials.
func ProfilesSign(s *space.Space) bool { return s.ManagedByApply() }

// AddKey plans to add a new signing key next to the old one, in one account or in all for "".
func AddKey(s *space.Space, account string) (*space.Change, error) {
	o, err := newRotation(s, account, false)
	if err != nil {
		return nil, err
	}
	actions := o.AccountUpdates()
	var head []provision.Action
	for _, k := range o.keys {
		act := addition(s, k)
		if act.Action == provision.Create && (k.rotation == nil || !k.seed) { // the key is not generated yet
			agent, err := s.Agent()
			if err != nil {
				return nil, err
			}
			next, err := agent.Reserve(keydir.ForSigning, keydir.SigningPurpose(k.account.Name))
			if err != nil {
				return nil, err
			}
			for i := range actions {
				if actions[i].Account == k.name && actions[i].Action != provision.Refuse {
					actions[i].Action, actions[i].Diff = provision.Update, append(actions[i].Diff,
						"signing_keys: a new one beside "+k.account.Signing+inAgent(next))
				}
			}
		}
		head = append(head, act)
	}
	return s.AccountChange(space.NewPlan(s.Name, append(head, actions...)...), o.applyNew), nil
}

// addition returns the plan action for adding a key.
func addition(s *space.Space, k *keyRotation) provision.Action {
	act := keyAction(s, k)
	switch {
	case k.dropped:
		act.Diff = []string{fmt.Sprintf("the removal of %s has begun: finish it with --remove-old", k.rotation.Old)}
	case k.overlap && !k.seed:
		act.Action = provision.Refuse
		act.Reason = fmt.Sprintf("the seed of the new key %s is missing: restore it from a backup of %s", k.rotation.New, show.Path(s.Dir.Path()))
	case k.overlap:
		act.Diff = []string{fmt.Sprintf("%s is trusted as well as %s: mint every credential again, then run this with --remove-old", k.rotation.New, k.rotation.Old)}
	case k.rotation == nil && k.account.PlainSigners() != 1:
		act.Action = provision.Refuse
		act.Reason = fmt.Sprintf("the account has %d signing keys and no record of which is the older: remove the others by hand",
			k.account.PlainSigners())
	default:
		act.Action, act.Diff = provision.Create, []string{"signs from now on; " + k.account.Signing + " stays trusted"}
	}
	return act
}

func (o *rotation) applyNew() error {
	for _, k := range o.keys {
		if k.dropped {
			continue
		}
		r, err := o.Dir.BeginRotation(o.AccountSpec(k.name))
		if err != nil {
			return err
		}
		k.rotation, k.seed = r, true
	}
	if err := o.refresh(false); err != nil {
		return err
	}
	if err := o.SyncAccounts(); err != nil {
		return err
	}
	for _, k := range o.keys {
		if err := checkAdmits(o.Space, k, k.rotation.New); err != nil {
			return err
		}
	}
	return nil
}

// inAgent is the end of a plan's line about a new key, which is nil for a file.
func inAgent(key *signer.Key) string {
	if key == nil {
		return ""
	}
	return ", in the ssh-agent as " + key.Fingerprint()
}
