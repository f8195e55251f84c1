package keydir

import (
	"bytes"
	"cmp"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/signer"
)

// The kinds of keys that can be in an ssh-agent, which this file calls the agent.
const (
	ForOperator = "operator" // the key that signs accounts
	ForAccounts = "accounts" // each account's own key
	ForSigning  = "signing"  // the keys that sign users
)

// Kinds lists the kinds of keys that can be in an agent.
var Kinds = []string{ForOperator, ForAccounts, ForSigning}

// OperatorPurpose is the purpose to pass to [Agent.Draw] for the operator's key.
const OperatorPurpose = "the new key of the operator"

// SigningPurpose is the purpose to pass to [Agent.Draw] for the signing key of an account.
func SigningPurpose(account string) string { return "the new signing key of account " + account }

// Offer contains a command's options for keys in an ssh-agent. The directory stores them for later commands. The zero value changes nothing.
type Offer struct {
	Keys  []ed25519.PublicKey // an agent cannot generate keys, so new keys are taken from this list
	For   []string            // the kinds of keys to take from Keys; nil keeps the stored kinds
	Also  string              // a kind to add to the stored kinds, if Keys is set and For is nil
	Taken []ed25519.PublicKey // keys that are in use elsewhere, and must never be taken
	Limit int                 // the largest text that the agent signs, in bytes; 0 keeps the stored limit
}

// Empty reports whether the offer changes nothing.
func (o Offer) Empty() bool { return len(o.Keys)+len(o.Taken) == 0 && o.For == nil && o.Limit == 0 }

// In returns the options with the offer added, so that a new directory stores the offer.
func (o Offer) In(options Options) Options {
	options.offer = o
	return options
}

// anyKeyReady reports whether the offer lists no keys, or at least one key that can sign now.
func (o Offer) anyKeyReady() bool {
	if len(o.Keys) == 0 {
		return true
	}
	_, err := signer.FirstHeld(o.Keys...)
	return err == nil
}

const (
	agentFile   = "agent.json"
	agentSchema = "cotalctl/agent/v1"
)

type agentRecord struct {
	Schema string   `json:"schema"`
	For    []string `json:"for"` // the kinds of keys that come from the agent; nil until the user chooses
	Limit  int      `json:"limit,omitempty"`
	Spare  []string `json:"spare"` // see [signer.Line]
	Used   []string `json:"used"`  // in use or replaced, and never spare again
}

// Agent is the source of a directory's new keys. Keys of a kind that belongs in the agent never fall back to a file.
type Agent struct {
	dir      *Dir // nil in the plan for a directory that does not exist
	record   agentRecord
	reserved map[string]string // [signer.Line] of a key by purpose, so that a plan and its execution get the same key
}

// NewAgent returns the source of keys that a new directory would have.
func NewAgent(o Offer) *Agent {
	a := &Agent{reserved: map[string]string{}}
	a.record.applyOffer(o)
	return a
}

// applyOffer stores the options that o sets. The keys in o.Keys replace the spare keys, except for those that are used already or in o.Taken.
// If the user lists keys but has never chosen their kinds, and o names none, the keys are for the operator and the accounts.
func (n *agentRecord) applyOffer(o Offer) {
	switch {
	case o.For != nil:
		n.For = o.For
	case len(o.Keys) > 0 && o.Also != "":
		n.For = append(n.For, o.Also)
	case len(o.Keys) > 0 && n.For == nil:
		n.For = []string{ForOperator, ForAccounts}
	}
	if n.For != nil { // list each kind once, in the order of Kinds
		n.For = slices.DeleteFunc(slices.Clone(Kinds), func(kind string) bool { return !slices.Contains(n.For, kind) })
	}
	if len(o.Keys) > 0 { // an earlier list may have been a mistake
		n.Spare = []string{}
	}
	for _, key := range o.Taken {
		line := signer.Line(key)
		n.Spare = slices.DeleteFunc(n.Spare, func(spare string) bool { return spare == line })
		if !slices.Contains(n.Used, line) {
			n.Used = append(n.Used, line)
		}
	}
	n.Schema, n.Limit = agentSchema, cmp.Or(o.Limit, n.Limit)
	for _, key := range o.Keys {
		if line := signer.Line(key); !slices.Contains(n.Spare, line) && !slices.Contains(n.Used, line) {
			n.Spare = append(n.Spare, line)
		}
	}
}

// AgentOf returns the source of the directory's new keys.
func AgentOf(d *Dir) (*Agent, error) {
	if d.agent != nil {
		return d.agent, nil
	}
	a := &Agent{dir: d, reserved: map[string]string{}}
	there, err := d.readJSON(agentFile, &a.record)
	if err == nil && there && a.record.Schema != agentSchema {
		err = damaged(d.join(agentFile), errors.New("it has no known schema, so a newer cotalctl may have written it"))
	}
	if err != nil {
		return nil, err
	}
	d.agent = a
	return a, nil
}

// Accept adds an offer to the directory's stored options, and forgets the reserved keys. With planOnly it writes nothing. If the offer changes where
// new keys come from, it returns the new [Agent.Rule]. If none of the offered keys can sign now, the offer holds for this command but is not stored.
func Accept(d *Dir, o Offer, planOnly bool) (newRule string, err error) {
	d.agent = nil // AgentOf then reads agent.json again, and starts without reserved keys
	if o.Empty() {
		return "", nil
	}
	a, err := AgentOf(d)
	if err != nil {
		return "", err
	}
	before := slices.Clone(a.record.For)
	a.record.applyOffer(o)
	keysIgnored := len(o.Keys) > 0 && len(a.record.For) == 0 // the user lists keys, but no kind of key comes from the agent
	if keysIgnored || !slices.Equal(before, a.record.For) {
		newRule = a.Rule()
	}
	if planOnly || !o.anyKeyReady() { // a wrong list must not become the rule for later commands
		return newRule, nil
	}
	return newRule, d.writeJSON(agentFile, a.record)
}

// Rule says where new keys come from.
func (a *Agent) Rule() string {
	if len(a.record.For) == 0 {
		return "new keys are files"
	}
	return "new keys come from the ssh-agent for: " + strings.Join(a.record.For, ", ")
}

// Draw generates a key or takes it from the agent, without storing it. purpose names the key, as in "the key of account shop". The caller wipes it.
func (a *Agent) Draw(kind, purpose string, rand io.Reader) (nkeys.KeyPair, string, error) {
	key, err := a.Reserve(kind, purpose)
	switch {
	case err != nil:
		return nil, "", err
	case key == nil: // this kind of key does not come from the agent
		return newKey(prefixOf(kind), rand)
	}
	public, err := key.PublicKey()
	return key, public, err
}

func prefixOf(kind string) nkeys.PrefixByte {
	if kind == ForOperator {
		return nkeys.PrefixByteOperator
	}
	return nkeys.PrefixByteAccount
}

// Reserve returns the key that [Agent.Draw] will take from the agent, or nil if Draw will generate a key.
func (a *Agent) Reserve(kind, purpose string) (*signer.Key, error) {
	if !slices.Contains(a.record.For, kind) {
		return nil, nil
	}
	raw, err := a.choose(purpose)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", purpose, err)
	}
	a.reserved[purpose] = signer.Line(raw)
	return signer.New(prefixOf(kind), raw)
}

// choose returns the key that is reserved for a purpose, or else the first unused key that can sign now.
func (a *Agent) choose(purpose string) (ed25519.PublicKey, error) {
	if line := a.reserved[purpose]; line != "" {
		return signer.ParseLine(line)
	}
	unused, err := a.unusedKeys()
	if err != nil {
		return nil, err
	}
	if len(unused) == 0 {
		return nil, exit.Refused(errors.New("it belongs in the ssh-agent, but no spare key is left for it"),
			"add keys to the agent, and run this again with a longer list as --agent-keys FILE; cotalctl explain signers says how many")
	}
	return signer.FirstHeld(unused...)
}

// unusedKeys returns the spare keys. If none is left, it returns the keys that a failed run stored and that no JWT or record refers to.
func (a *Agent) unusedKeys() ([]ed25519.PublicKey, error) {
	notStored := func(nkey string) bool { return nkey == "" }
	unused, err := a.filter(a.record.Spare, notStored)
	if len(unused) > 0 || err != nil || a.dir == nil {
		return unused, err
	}
	named, err := a.dir.namedKeys()
	if err != nil {
		return nil, err
	}
	leftByFailedRun := func(nkey string) bool { return nkey != "" && !bytes.Contains(named, []byte(nkey)) }
	return a.filter(slices.Concat(a.record.Spare, a.record.Used), leftByFailedRun)
}

// filter returns the unreserved keys that keep accepts. keep gets the nkey under which the directory stores the key, or "" if it is not stored.
func (a *Agent) filter(lines []string, keep func(stored string) bool) (keys []ed25519.PublicKey, err error) {
	reserved := map[string]bool{}
	for _, line := range a.reserved {
		reserved[line] = true
	}
	for _, line := range lines {
		raw, err := signer.ParseLine(line)
		if err != nil {
			return nil, damaged(a.dir.join(agentFile), err)
		}
		if !reserved[line] && keep(a.stored(raw)) {
			keys = append(keys, raw)
		}
	}
	return keys, nil
}

// stored returns the nkey under which the directory stores a key, or "". If that cannot be checked, the key counts as stored.
func (a *Agent) stored(raw ed25519.PublicKey) string {
	if a.dir == nil {
		return ""
	}
	for _, prefix := range []nkeys.PrefixByte{nkeys.PrefixByteOperator, nkeys.PrefixByteAccount} {
		public, _ := nkeys.Encode(prefix, raw) // the prefixes are valid
		if there, err := a.dir.exists(keyPath(string(public))); there || err != nil {
			return string(public)
		}
	}
	return ""
}

// namedKeys returns a text that has every public key to which the directory's JWTs and records refer.
func (d *Dir) namedKeys() ([]byte, error) {
	if d.operator == nil { // the directory is being created
		return nil, nil
	}
	records, err := d.readTree("spaces")
	if err != nil {
		return nil, err
	}
	tokens, err := d.JWTs()
	if err != nil {
		return nil, err
	}
	text := bytes.Join(sorted.Values(records), nil)
	for _, token := range tokens {
		claims, err := jwt.DecodeGeneric(token)
		if err != nil {
			return nil, err
		}
		text = fmt.Append(text, claims)
	}
	return text, nil
}

// keepReference stores the reference to a key in the agent, and moves the key from the spare keys to the used keys.
func (d *Dir) keepReference(key *signer.Key, public string) error {
	if _, err := d.write(keyPath(public), key.Reference()); err != nil {
		return err
	}
	a, err := AgentOf(d)
	if err != nil {
		return err
	}
	i := slices.Index(a.record.Spare, key.Line())
	if i < 0 {
		return nil
	}
	a.record.Spare = slices.Delete(a.record.Spare, i, i+1)
	a.record.Used = append(a.record.Used, key.Line())
	return d.writeJSON(agentFile, a.record)
}

// generateKey calls [Agent.Draw] on the directory's agent.
func (d *Dir) generateKey(kind, purpose string, rand io.Reader) (nkeys.KeyPair, string, error) {
	a, err := AgentOf(d)
	if err != nil {
		return nil, "", err
	}
	return a.Draw(kind, purpose, rand)
}
