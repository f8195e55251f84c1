package rotate

import (
	"fmt"

	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/signer"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// The values of the argument dropOld of [planRotations].
const (
	keepOldKeys = false
	dropOldKeys = true
)

// keyRotation is the state of one account's signing key rotation.
type keyRotation struct {
	name        string // the account's name in the topology
	account     *keydir.Account
	rotation    *keydir.Rotation // nil if no rotation has begun
	hasSeed     bool             // the new key's seed is stored
	hasBothKeys bool             // the account has both keys
	oldRemoved  bool             // the account has only the new key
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
	k.hasBothKeys = signers.Contains(k.rotation.Old) && signers.Contains(k.rotation.New)
	k.oldRemoved = !signers.Contains(k.rotation.Old) && signers.Contains(k.rotation.New)
	k.hasSeed, err = s.Dir.HasSeed(k.rotation.New)
	return k, err
}

func keyAction(s *space.Space, k *keyRotation) provision.Action {
	return provision.Action{Kind: provision.KindKey, Name: s.AccountLabel(k.name) + " signing key", Account: k.name, Action: provision.None}
}

// planRotations plans the account changes for the rotations that are in progress. With dropOld, the plan removes the old keys.
func planRotations(s *space.Space, keys []*keyRotation, dropOld bool) (*space.AccountPlan, error) {
	edit := space.AccountEdit{Rotations: map[string]*keydir.Rotation{}, DropOld: dropOld, Keep: true} // Keep: change no grant, limit or export
	for _, k := range keys {
		hasNewKey := k.hasBothKeys || k.oldRemoved
		if dropOld && !hasNewKey { // the account would be left without a key
			continue
		}
		if k.rotation != nil && k.hasSeed {
			edit.Rotations[k.name] = k.rotation
		}
	}
	return space.PlanAccounts(s, edit)
}

// readRotations reads the state of the key rotation in one account, or in all accounts if account is "". It fails if a server was not reached.
func readRotations(s *space.Space, account string) ([]*keyRotation, error) {
	if err := s.MissedServers(); err != nil {
		return nil, err
	}
	names, err := s.ChosenAccounts(account)
	if err != nil {
		return nil, err
	}
	keys := make([]*keyRotation, len(names))
	for i, name := range names {
		if keys[i], err = readRotation(s, name); err != nil {
			return nil, err
		}
	}
	return keys, nil
}

// AddKey plans to add a new signing key next to the old key, in one account, or in all accounts if account is "".
func AddKey(s *space.Space, account string) (*space.Change, error) {
	keys, err := readRotations(s, account)
	if err != nil {
		return nil, err
	}
	accountPlan, err := planRotations(s, keys, keepOldKeys)
	if err != nil {
		return nil, err
	}
	actions := accountPlan.Actions()
	var keyActions []provision.Action
	for _, k := range keys {
		act := planAddition(s, k)
		keyGenerated := k.rotation != nil && k.hasSeed
		if act.Action == provision.Create && !keyGenerated {
			if err := announceKey(s, k, actions); err != nil {
				return nil, err
			}
		}
		keyActions = append(keyActions, act)
	}
	return s.AccountChange(space.NewPlan(s.Name, append(keyActions, actions...)...), func() error { return addKeys(s, keys, accountPlan.Edit) }), nil
}

// announceKey adds the new key to its account's line in actions, which lacks it because only the change generates the key. If the key is to be in
// the ssh-agent, announceKey reserves one there, so that the line can name it.
func announceKey(s *space.Space, k *keyRotation, actions []provision.Action) error {
	agent, err := s.Agent()
	if err != nil {
		return err
	}
	agentKey, err := agent.Reserve(keydir.ForSigning, keydir.SigningPurpose(k.account.Name)) // nil if the key will not be in the ssh-agent
	if err != nil {
		return err
	}
	for i := range actions {
		if actions[i].Account == k.name && actions[i].Action != provision.Refuse {
			actions[i].Action = provision.Update
			actions[i].Diff = append(actions[i].Diff, "signing_keys: a new one beside "+k.account.Signing+agentSuffix(agentKey))
		}
	}
	return nil
}

// planAddition returns the plan action for adding a key.
func planAddition(s *space.Space, k *keyRotation) provision.Action {
	act := keyAction(s, k)
	switch {
	case k.oldRemoved:
		act.Diff = []string{fmt.Sprintf("the removal of %s has begun: finish it with --remove-old", k.rotation.Old)}
	case k.hasBothKeys && !k.hasSeed:
		act.Action = provision.Refuse
		act.Reason = fmt.Sprintf("the seed of the new key %s is missing: restore it from a backup of %s", k.rotation.New, show.Path(s.Dir.Path()))
	case k.hasBothKeys:
		act.Diff = []string{fmt.Sprintf("%s is trusted as well as %s: mint every credential again, then run this with --remove-old",
			k.rotation.New, k.rotation.Old)}
	case k.rotation == nil && k.account.PlainSigners() != 1: // PlainSigners counts the unscoped signing keys
		act.Action = provision.Refuse
		act.Reason = fmt.Sprintf("the account has %d signing keys and no record of which is the older: remove the others by hand",
			k.account.PlainSigners())
	default: // the account does not have a new key yet
		act.Action, act.Diff = provision.Create, []string{"signs from now on; " + k.account.Signing + " stays trusted"}
	}
	return act
}

// addKeys stores the new keys, pushes the accounts, and tries each key on the servers.
func addKeys(s *space.Space, planned []*keyRotation, edit space.AccountEdit) error {
	specs := space.NewSpecBuilder(s.Env, s.Loaded, edit)
	var keys []*keyRotation
	for _, k := range planned {
		begun := *k
		if !k.oldRemoved {
			r, err := s.Dir.BeginRotation(specs.Spec(k.name).AccountSpec)
			if err != nil {
				return err
			}
			begun.rotation = r
			begun.hasSeed = true
		}
		keys = append(keys, &begun)
	}
	accountPlan, err := planRotations(s, keys, keepOldKeys)
	if err != nil {
		return err
	}
	if err := accountPlan.Sync(); err != nil {
		return err
	}
	for _, k := range keys {
		if err := checkAdmits(s, k, k.rotation.New); err != nil {
			return err
		}
	}
	return nil
}

// agentSuffix returns the text that a plan appends for a new key in the ssh-agent. It returns "" if key is nil, which means a key in a file.
func agentSuffix(key *signer.Key) string {
	if key == nil {
		return ""
	}
	return ", in the ssh-agent as " + key.Fingerprint()
}
