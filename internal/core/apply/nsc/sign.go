package nsc

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/signer"
	"github.com/cotalctl/cotalctl/internal/nats/layout"
)

const (
	changeFile   = "change.json"
	changeSchema = "cotalctl/nsc-change/v1"
)

// change is the file that is sent to the person with the offline operator key, who signs it and sends it back.
type change struct {
	Schema   string          `json:"schema"`
	Accounts []accountChange `json:"accounts"`
}

type accountChange struct {
	Base        string            `json:"base"` // the account's JWT in the store
	Part        part              `json:"part"`
	After       int64             `json:"after"`                 // the new version must have a later date
	Provisional bool              `json:"provisional,omitempty"` // it is for a minority of the servers; see [keydir.Provisional]
	Names       map[string]string `json:"names,omitempty"`       // names of revoked users, by key; sign cannot verify them
	Signed      string            `json:"signed,omitempty"`
}

func readChange(path string) (c change, err error) {
	if err = readJSON(path, &c); err == nil && (c.Schema != changeSchema || len(c.Accounts) == 0) {
		err = inFile(path, fmt.Errorf("this is not a file from apply --nsc: it must have the schema %s and at least one account", changeSchema))
	}
	return c, err
}

// signersOf returns the operator's keys that may sign accounts.
func signersOf(operator *jwt.OperatorClaims) []string {
	if operator.StrictSigningKeyUsage {
		return operator.SigningKeys
	}
	return append(slices.Clone(operator.SigningKeys), operator.Subject)
}

// operatorKey returns the key to sign an account with, or "" if no seed is available. It prefers the last signer, which servers trust.
func (r *rollout) operatorKey(a *account) string {
	signers := signersOf(r.operator)
	if slices.Contains(signers, a.stored.Issuer) {
		signers = append([]string{a.stored.Issuer}, signers...)
	}
	trusted := slice.Filter(signers, func(key string) bool { return r.trusts(a, key) == nil })
	return r.store.firstWithSeed(append(trusted, signers...)...)
}

// signAccounts signs the changed accounts. It also signs an unchanged account if a server has a different version that is not older,
// because resolvers spread the newest version.
func (r *rollout) signAccounts() error {
	if r.store.firstWithSeed(signersOf(r.operator)...) == "" {
		return r.takeSigned()
	}
	r.markRevision()
	for _, a := range r.accounts {
		overtakes := func(v version) bool { return v.IssuedAt >= a.stored.IssuedAt && !a.part.same(v, a.next) }
		if !a.marked && !r.misdated(a, a.stored) && !slices.ContainsFunc(a.versions(), overtakes) {
			continue
		}
		key, err := r.store.key(r.operatorKey(a))
		if err != nil {
			return err
		}
		a.next, err = a.part.signInto(a.stored, key, r.nextDate(a, r.Req.Now()))
		if key.Wipe(); err != nil {
			return err
		}
	}
	return nil
}

// takeSigned uses the signed change file if it matches this run's plan exactly. Otherwise it writes a new one to sign, and ends the run.
func (r *rollout) takeSigned() error {
	returned, err := readChange(r.state.Path(changeFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return exit.Failed(err, "copy the signed file there again, or remove it to get a new one")
	}
	names := map[string]string{}
	for _, i := range r.Revoke {
		names[i.User] = i.Name
	}
	wanted, why := change{Schema: changeSchema}, ""
	for _, a := range r.accounts {
		if a.changes || r.misdated(a, a.stored) {
			earliest := r.nextDate(a, time.Time{})
			wanted.Accounts = append(wanted.Accounts, accountChange{Base: a.stored.token, Part: a.part, After: earliest.Unix() - 1,
				Provisional: r.servers.Roll().Attendance() == layout.FewServers, Names: names})
			why = cmp.Or(why, r.take(a, returned))
		}
	}
	if why == "" {
		return nil
	}
	if r.rec, err = readRecord(r.state); err != nil { // discard this run's edits: no credential may be revoked before the change is signed
		return err
	}
	maps.DeleteFunc(r.seeds, func(public string, _ []byte) bool { return !r.Recorded(public) })
	if err := target.InTurn(r.storeSeeds, func() error { return r.state.WriteJSON(r.Req, changeFile, wanted) }); err != nil {
		return err
	}
	return exit.Refused(errors.New(why+"; no account was changed"), "on the machine with the operator's key, run: cotalctl sign "+
		show.Arg(show.Path(r.state.Path(changeFile)))+" --key operator.nk; then run the same apply again")
}

// take sets a.next to the signed version from the returned file. If it cannot, it returns the reason.
func (r *rollout) take(a *account, returned change) string {
	for _, c := range returned.Accounts {
		switch signed, err := decodeAccount(c.Signed); {
		case err != nil || signed.Subject != a.stored.Subject:
		case c.Base != a.stored.token:
			return "account " + a.name + " has changed since the file was made, so a new one must be signed"
		case !slices.Contains(signersOf(r.operator), signed.Issuer):
			return "the file was signed with a key that may not sign accounts of operator " + r.operator.Name
		case !a.part.same(signed, a.next):
			return "the signed file does not match this plan, so a new one must be signed"
		case r.misdated(a, signed):
			return "the date of the signed file does not suit the servers that answer now, so a new one must be signed"
		default:
			a.next = signed
			return ""
		}
	}
	return "the change waits for a signature: " + show.Path(r.store.Keys) + " has no key of operator " + r.operator.Name
}

// Sign signs the change file at path in memory, and returns its new text. review lists the differences from each account's last signed
// version. operatorJWT may be nil if the same key signed those versions. Sign checks the old signature against a key from the signer, and
// builds the new JWT itself.
func Sign(path string, seed, operatorJWT []byte, now time.Time) (review []string, text []byte, err error) {
	key, trusted, err := holderKeys(seed, operatorJWT)
	if err != nil {
		return nil, nil, err
	}
	defer key.Wipe()
	file, err := readChange(path)
	if err != nil {
		return nil, nil, err
	}
	for n := range file.Accounts {
		lines, err := file.Accounts[n].sign(key, trusted, now)
		if _, byAgent := errors.AsType[*signer.AgentError](err); byAgent {
			return nil, nil, err
		}
		if err != nil {
			return nil, nil, exit.Refused(inFile(path, err), "")
		}
		review = append(review, lines...)
	}
	text, err = json.MarshalIndent(file, "", " ")
	return review, append(text, '\n'), err
}

// holderKeys returns the key to sign with, and the keys whose signatures its owner trusts.
func holderKeys(seed, operatorJWT []byte) (nkeys.KeyPair, []string, error) {
	key := operatorKeyIn(plainText(seed))
	if key == nil {
		return nil, nil, exit.Usage(errors.New("--key must be a file with the seed of an operator key"), operatorKeyHint)
	}
	public, err := key.PublicKey()
	if err != nil || operatorJWT == nil {
		return key, []string{public}, err
	}
	operator, err := jwt.DecodeOperatorClaims(tokenIn(plainText(operatorJWT)))
	if err != nil {
		return nil, nil, fmt.Errorf("--operator: %w", err)
	}
	if !slices.Contains(signersOf(operator), public) {
		return nil, nil, exit.Refused(fmt.Errorf("key %s may not sign accounts of operator %s", public, operator.Name), "")
	}
	return key, append(operator.SigningKeys, operator.Subject), nil
}

func (c *accountChange) sign(key nkeys.KeyPair, trusted []string, now time.Time) ([]string, error) {
	base, err := decodeAccount(c.Base)
	switch {
	case err != nil:
		return nil, fmt.Errorf("the account in it: %w", err)
	case !slices.Contains(trusted, base.Issuer):
		return nil, fmt.Errorf("account %s was signed by another key, %s; if that is the operator's, add --operator with your copy of its JWT",
			base.Name, base.Issuer)
	case c.After > max(base.IssuedAt, now.Add(time.Hour).Unix()):
		return nil, fmt.Errorf("the file asks for a signature dated %s, but the time is now %s", date(c.After), date(now.Unix()))
	}
	if err := c.Part.check(); err != nil {
		return nil, err
	}
	at := keydir.After(now, max(c.After, base.IssuedAt))
	if c.Provisional {
		at = keydir.Provisional(c.After)
	}
	next, err := c.Part.signInto(base, key, at)
	if err != nil {
		return nil, err
	}
	c.Signed = next.token
	head := fmt.Sprintf("Plan for policy %s in account %s (%s), as signed on %s:", c.Part.Policy, base.Name, base.Subject, date(base.IssuedAt))
	lines := []string{head}
	notes := map[string]string{}
	for user, until := range next.Revocations {
		if name := c.Names[user]; name != "" {
			notes["+ "+revocationFact(user, until)] = fmt.Sprintf(" (the file calls it %q)", name)
		}
	}
	for _, line := range edits(base, next) {
		lines = append(lines, line+notes[line])
	}
	return lines, next.invalid()
}

// check refuses a part that apply would not have written.
func (p *part) check() error {
	roles := map[string]bool{}
	for _, scope := range p.Scopes {
		if scope == nil || !p.owns(scope.Role) || roles[scope.Role] {
			return fmt.Errorf("each signing key must have its own role that starts with %s/", p.Policy)
		}
		roles[scope.Role] = true
	}
	if slices.ContainsFunc(p.Exports, func(e *jwt.Export) bool { return e == nil || !p.owns(e.Name) }) ||
		slices.ContainsFunc(p.Imports, func(i *jwt.Import) bool { return i == nil || !p.owns(i.Name) }) {
		return fmt.Errorf("the names of all exports and imports must start with %s/", p.Policy)
	}
	return nil
}
