package space

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
)

// rotation is one run of rotate signing-key.
type rotation struct {
	accountUpdate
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

func (s *Space) keyRotation(name string) (*keyRotation, error) {
	k := &keyRotation{name: name}
	id := keydir.AccountID(s.topology.Accounts, name)
	var err error
	if k.account, err = s.dir.Account(s.name, id); err != nil {
		return nil, err
	}
	if k.rotation, err = s.dir.Rotation(s.name, id); err != nil || k.rotation == nil {
		return k, err
	}
	signers := k.account.Claims.SigningKeys
	k.overlap = signers.Contains(k.rotation.Old) && signers.Contains(k.rotation.New)
	k.dropped = !signers.Contains(k.rotation.Old) && signers.Contains(k.rotation.New)
	k.seed, err = s.dir.HasSeed(k.rotation.New)
	return k, err
}

func (s *Space) keyAction(k *keyRotation) provision.Action {
	return provision.Action{Kind: provision.KindKey, Name: s.accountLabel(k.name) + " signing key", Account: k.name, Action: provision.None}
}

// refresh sets o.edit to the rotations in progress, and inspects the accounts again.
func (o *rotation) refresh(dropOld bool) error {
	o.edit = accountEdit{rotations: map[string]*keydir.Rotation{}, dropOld: dropOld, keep: true}
	for _, k := range o.keys {
		if k.rotation != nil && k.seed && (!dropOld || k.overlap || k.dropped) {
			o.edit.rotations[k.name] = k.rotation
		}
	}
	return o.inspectAccounts()
}

// rotation reads the progress of the key rotation in one account, or in all if account is "", and inspects those accounts.
func (s *Space) rotation(account string, dropOld bool) (*rotation, error) {
	if err := s.Unproven(); err != nil {
		return nil, err
	}
	names, err := s.chosen(account)
	if err != nil {
		return nil, err
	}
	o := &rotation{accountUpdate{Space: s}, make([]*keyRotation, len(names))}
	for i, name := range names {
		if o.keys[i], err = s.keyRotation(name); err != nil {
			return nil, err
		}
	}
	return o, o.refresh(dropOld)
}

// ProfilesSign reports whether the space is a policy's, where the account's key signs only full credentials.
func (s *Space) ProfilesSign() bool { return s.applied() }

// AddKey plans to add a new signing key next to the old one, in one account or in all for "".
func (s *Space) AddKey(account string) (*Change, error) {
	o, err := s.rotation(account, false)
	if err != nil {
		return nil, err
	}
	actions := o.accountUpdates()
	var head []provision.Action
	for _, k := range o.keys {
		act := s.addition(k)
		if act.Action == provision.Create && (k.rotation == nil || !k.seed) { // the key is not generated yet
			agent, err := s.agent()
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
	return s.accountChange(newPlan(s.name, append(head, actions...)...), o.applyNew), nil
}

// addition returns the plan action for adding a key.
func (s *Space) addition(k *keyRotation) provision.Action {
	act := s.keyAction(k)
	switch {
	case k.dropped:
		act.Diff = []string{fmt.Sprintf("the removal of %s has begun: finish it with --remove-old", k.rotation.Old)}
	case k.overlap && !k.seed:
		act.Action = provision.Refuse
		act.Reason = fmt.Sprintf("the seed of the new key %s is missing: restore it from a backup of %s", k.rotation.New, show.Path(s.dir.Path()))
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
		r, err := o.dir.BeginRotation(o.accountSpec(k.name))
		if err != nil {
			return err
		}
		k.rotation, k.seed = r, true
	}
	if err := o.refresh(false); err != nil {
		return err
	}
	if err := o.syncAccounts(); err != nil {
		return err
	}
	for _, k := range o.keys {
		if err := o.checkAdmits(k, k.rotation.New); err != nil {
			return err
		}
	}
	return nil
}

// RemoveOldKey plans to remove the old signing key of one account, or of all for "". Unless abandon is set, it refuses if a user has no
// credential from the new key, or if a delivered file still depends on the old one.
func (s *Space) RemoveOldKey(account string, abandon bool, find func(space string) ([]Delivered, error)) (*Change, error) {
	o, err := s.rotation(account, true)
	if err != nil {
		return nil, err
	}
	delivered, err := find(s.name)
	if err != nil && !abandon { // after a theft, nothing may hold the removal up
		return nil, err
	}
	var head []provision.Action
	for _, k := range o.keys {
		act, err := s.removal(k, abandon)
		if err != nil {
			return nil, err
		}
		if act.Action == provision.Delete && !k.dropped {
			s.addDelivered(k, &act, abandon, delivered)
		}
		head = append(head, act)
	}
	return s.accountChange(newPlan(s.name, append(head, o.accountUpdates()...)...), o.applyRemoval), nil
}

// removal returns the plan action for removing an old key.
func (s *Space) removal(k *keyRotation, abandon bool) (provision.Action, error) {
	act := s.keyAction(k)
	switch {
	case k.rotation == nil:
		act.Diff = []string{"no rotation is in progress"}
		return act, nil
	case !k.seed:
		act.Action = provision.Refuse
		act.Reason = fmt.Sprintf("the seed of the new key %s is missing, so no key would be left to sign with: restore it from a backup of %s",
			k.rotation.New, show.Path(s.dir.Path()))
		return act, nil
	case !k.overlap && !k.dropped:
		act.Action, act.Reason = provision.Refuse, "the account does not name the new key yet: run it without --remove-old first"
		return act, nil
	}
	act.Action, act.Diff = provision.Delete, []string{fmt.Sprintf("%s → %s", k.rotation.Old, k.rotation.New)}
	if slices.ContainsFunc(s.info.Scoped, func(scoped keydir.ScopedKey) bool { return scoped.Account == k.name }) {
		act.Diff = append(act.Diff, "the scoped keys of profiles stay, and so do their users; cotalctl deprovision scoped NAME removes one")
	}
	if k.dropped {
		return act, nil // an earlier run checked the holders before it dropped the key
	}
	return act, s.addEndedCredentials(k, &act, abandon)
}

// addEndedCredentials lists the credentials that stop working without the old key, and refuses the action if a user has no other.
func (s *Space) addEndedCredentials(k *keyRotation, act *provision.Action, abandon bool) error {
	records, err := s.issued(k.account, !abandon)
	if err != nil {
		return err
	}
	complete, err := s.dir.IssuedComplete(s.name)
	if err != nil {
		return err
	}
	h := holders(records, k.account.Claims.Revocations, k.rotation)
	for _, i := range h.replaced {
		act.Diff = append(act.Diff, "invalidates "+describeCredential(i)+" whose user has a credential from the new key")
	}
	for _, i := range h.left {
		act.Diff = append(act.Diff, "invalidates "+describeCredential(i)+" whose user has no other credential")
	}
	switch {
	case abandon:
	case len(h.left) > 0:
		act.Action = provision.Refuse
		act.Reason = fmt.Sprintf("%s is signed by the old key, and its user has no other credential (%d in all): mint it again, revoke it, "+
			"wait until it expires, or give it up with --abandon", describeCredential(h.left[0]), len(h.left))
	case h.fresh == 0 && !complete:
		act.Action = provision.Refuse
		act.Reason = "no credential is known to be minted with the new key, and older ones may not be on record: " +
			"mint the credentials that you need again, or run this with --abandon"
	}
	return nil
}

// Delivered is a file in a folder that apply has written credentials to.
type Delivered struct {
	Path      string
	Inherited bool // the directory was in another place then: it has moved since, or is a copy
	keydir.Issued
}

// addDelivered refuses to remove the key of a file that works. A run of apply renews only the files of its own folder.
func (s *Space) addDelivered(k *keyRotation, act *provision.Action, abandon bool, delivered []Delivered) {
	var held []Delivered
	place := func(file Delivered) [2]string { return [2]string{filepath.Dir(file.Path), file.User} }
	works := func(file Delivered) bool {
		return file.Expires >= s.env.Now().Unix() && !jwtplan.IsRevoked(k.account.Claims.Revocations, file.Issued)
	}
	var listed map[string]*keydir.Member
	if roster, err := s.dir.Roster(s.name); err == nil { // without it, no file counts as renewed
		listed = roster.Users
	}
	renewed := map[[2]string]bool{}
	for _, file := range delivered {
		name := filepath.Base(file.Path)
		ownName := listed[strings.TrimSuffix(name, filepath.Ext(name))] != nil // the one that apply writes, and clients read
		renewed[place(file)] = renewed[place(file)] || ownName && file.Issuer == k.rotation.New && works(file)
	}
	for _, file := range delivered {
		if works(file) && file.Issuer == k.rotation.Old {
			if !renewed[place(file)] { // otherwise it is a saved copy
				held = append(held, file)
			}
			act.Diff = append(act.Diff, "invalidates the file "+show.Path(file.Path))
		}
	}
	if len(held) == 0 || abandon {
		return
	}
	remedy := "run apply with that folder, delete the file, or give it up with --abandon"
	if held[0].Inherited {
		remedy = "it was delivered from another place; in a drill, leave that folder alone and add --abandon; if the directory has moved, " + remedy
	}
	act.Action = provision.Refuse
	act.Reason = fmt.Sprintf("%s is signed by the old key (%d in all): %s", show.Path(held[0].Path), len(held), remedy)
}

func describeCredential(i keydir.Issued) string {
	tags := tagsWithout(i, "profile:", "space:", "principal:") // the line already shows these
	until := "with no expiry,"
	if i.Expires != credential.Never {
		until = "until " + time.Unix(i.Expires, 0).UTC().Format(time.RFC3339) + ","
	}
	return strings.Join(append(append([]string{i.Profile}, tags...), "of user", i.User+",", until), " ")
}

func (o *rotation) applyRemoval() error {
	keys := slices.DeleteFunc(o.keys, func(k *keyRotation) bool { return k.rotation == nil })
	var old []*keyProbe
	defer func() {
		for _, p := range old {
			p.close()
		}
	}()
	for _, k := range keys {
		if k.overlap { // if a killed run dropped the old key, the servers may not know the new one yet
			if err := o.checkAdmits(k, k.rotation.New); err != nil {
				return err
			}
		}
		p, err := o.probe(k, k.rotation.Old)
		if err != nil {
			return err
		}
		old = append(old, p)
	}
	if err := o.syncAccounts(); err != nil {
		return err
	}
	for i, k := range keys {
		if err := old[i].awaitDistrusted(); err != nil {
			return err
		}
		if err := o.checkAdmits(k, k.rotation.New); err != nil {
			return err
		}
		if err := o.dir.EndRotation(o.name, keydir.AccountID(o.topology.Accounts, k.name)); err != nil {
			return err
		}
	}
	return nil
}
