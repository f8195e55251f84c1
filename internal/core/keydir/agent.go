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

// The kinds of keys that can be in an agent.
const (
	ForOperator = "operator" // the key that signs accounts
	ForAccounts = "accounts" // each account's own key
	ForSigning  = "signing"  // the keys that sign users
)

// Kinds lists the kinds of keys that can be in an agent.
var Kinds = []string{ForOperator, ForAccounts, ForSigning}

// OperatorPurpose is the purpose under which the operator's key is drawn.
const OperatorPurpose = "the new key of the operator"

// SigningPurpose is the purpose under which the signing key of an account is drawn.
func SigningPurpose(account string) string { return "the new signing key of account " + account }

// Offer is what a command was told about keys in an ssh-agent. The directory remembers it. The zero value changes nothing.
type Offer struct {
	Keys  []ed25519.PublicKey // an agent makes no keys, so new ones are taken from these
	For   []string            // the kinds that are taken from them; nil leaves that as it is
	Also  string              // without For: a kind that Keys adds
	Taken []ed25519.PublicKey // keys that serve elsewhere, and are never drawn
	Limit int                 // the most bytes that the agent signs; 0 leaves that as it is
}

// Empty reports whether the offer changes nothing.
func (o Offer) Empty() bool { return len(o.Keys)+len(o.Taken) == 0 && o.For == nil && o.Limit == 0 }

// In returns options with which a new directory takes the offer.
func (o Offer) In(options Options) Options {
	options.offer = o
	return options
}

// anyHeld reports whether the offer lists no keys, or one that can sign now.
func (o Offer) anyHeld() bool {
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

type agentNote struct {
	Schema string   `json:"schema"`
	For    []string `json:"for"` // nil until it is chosen
	Limit  int      `json:"limit,omitempty"`
	Spare  []string `json:"spare"` // see [signer.Line]
	Used   []string `json:"used"`  // in use or replaced, and never spare again
}

// Agent is the source of a directory's new keys. Keys of a kind that belongs in the agent never fall back to a file.
type Agent struct {
	dir   *Dir // nil in the plan for a directory that does not exist
	note  agentNote
	drawn map[string]string // lines by purpose, so that a plan and its execution get the same key
}

// NewAgent returns the source of keys that a new directory would have.
func NewAgent(o Offer) *Agent {
	a := &Agent{drawn: map[string]string{}}
	a.note.take(o)
	return a
}

func (n *agentNote) take(o Offer) {
	switch {
	case o.For != nil:
		n.For = o.For
	case len(o.Keys) > 0 && o.Also != "":
		n.For = append(n.For, o.Also)
	case len(o.Keys) > 0 && n.For == nil:
		n.For = []string{ForOperator, ForAccounts}
	}
	if n.For != nil {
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
	a := &Agent{dir: d, drawn: map[string]string{}}
	there, err := d.readNote(agentFile, &a.note)
	if err == nil && there && a.note.Schema != agentSchema {
		err = damaged(d.join(agentFile), errors.New("it has no known schema, so a newer cotalctl may have written it"))
	}
	if err != nil {
		return nil, err
	}
	d.agent = a
	return a, nil
}

// Accept adds an offer to what the directory remembers, and forgets earlier draws. With planOnly it writes nothing. If that changes where
// new keys come from, news says so.
func Accept(d *Dir, o Offer, planOnly bool) (news string, err error) {
	d.agent = nil
	if o.Empty() {
		return "", nil
	}
	a, err := AgentOf(d)
	if err != nil {
		return "", err
	}
	before := slices.Clone(a.note.For)
	a.note.take(o)
	if !slices.Equal(before, a.note.For) || len(a.note.For) == 0 && len(o.Keys) > 0 {
		news = a.Rule()
	}
	if planOnly || !o.anyHeld() { // a wrong list must not become the rule for later commands
		return news, nil
	}
	return news, d.writeNote(agentFile, a.note)
}

// Rule says where new keys come from.
func (a *Agent) Rule() string {
	if len(a.note.For) == 0 {
		return "new keys are files"
	}
	return "new keys come from the ssh-agent for: " + strings.Join(a.note.For, ", ")
}

// Draw returns a new key of a kind, without storing it. purpose names it, such as "the key of account shop". The caller wipes it.
func (a *Agent) Draw(kind, purpose string, rand io.Reader) (nkeys.KeyPair, string, error) {
	key, err := a.Reserve(kind, purpose)
	switch {
	case err != nil:
		return nil, "", err
	case key == nil:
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

// Reserve returns the key that [Agent.Draw] will return, or nil if that will be a file.
func (a *Agent) Reserve(kind, purpose string) (*signer.Key, error) {
	if !slices.Contains(a.note.For, kind) {
		return nil, nil
	}
	raw, err := a.choose(purpose)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", purpose, err)
	}
	a.drawn[purpose] = signer.Line(raw)
	return signer.New(prefixOf(kind), raw)
}

func (a *Agent) choose(purpose string) (ed25519.PublicKey, error) {
	if line := a.drawn[purpose]; line != "" {
		return signer.ParseLine(line)
	}
	free, err := a.free()
	if err != nil {
		return nil, err
	}
	if len(free) == 0 {
		return nil, exit.Refused(errors.New("it belongs in the ssh-agent, but no spare key is left for it"),
			"add keys to the agent, and run this again with a longer list as --agent-keys FILE; cotalctl explain signers says how many")
	}
	return signer.FirstHeld(free...)
}

// free returns the keys that nothing uses: the spare ones, or else those that a failed run has stored and never named.
func (a *Agent) free() ([]ed25519.PublicKey, error) {
	free, err := a.filter(a.note.Spare, func(stored string) bool { return stored == "" })
	if len(free) > 0 || err != nil || a.dir == nil {
		return free, err
	}
	named, err := a.dir.namedKeys()
	if err != nil {
		return nil, err
	}
	return a.filter(slices.Concat(a.note.Spare, a.note.Used), func(stored string) bool {
		return stored != "" && !bytes.Contains(named, []byte(stored))
	})
}

// filter returns the keys that are not drawn, and that keep accepts. It gets the nkey under which the directory has the key, or "".
func (a *Agent) filter(lines []string, keep func(stored string) bool) (keys []ed25519.PublicKey, err error) {
	drawn := map[string]bool{}
	for _, line := range a.drawn {
		drawn[line] = true
	}
	for _, line := range lines {
		raw, err := signer.ParseLine(line)
		if err != nil {
			return nil, damaged(a.dir.join(agentFile), err)
		}
		if !drawn[line] && keep(a.stored(raw)) {
			keys = append(keys, raw)
		}
	}
	return keys, nil
}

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
	if d.operator == nil { // it is being made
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

// keepReference stores a key of the agent, and ends its time as a spare.
func (d *Dir) keepReference(key *signer.Key, public string) error {
	if _, err := d.write(keyPath(public), key.Reference()); err != nil {
		return err
	}
	a, err := AgentOf(d)
	if err != nil {
		return err
	}
	i := slices.Index(a.note.Spare, key.Line())
	if i < 0 {
		return nil
	}
	a.note.Spare, a.note.Used = slices.Delete(a.note.Spare, i, i+1), append(a.note.Used, key.Line())
	return d.writeNote(agentFile, a.note)
}

// draw is [Agent.Draw] with the directory's agent.
func (d *Dir) draw(kind, purpose string, rand io.Reader) (nkeys.KeyPair, string, error) {
	a, err := AgentOf(d)
	if err != nil {
		return nil, "", err
	}
	return a.Draw(kind, purpose, rand)
}
