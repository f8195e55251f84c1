package refchain

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// Chain is the state machine. It is safe for concurrent use. The zero Chain has no genesis and rejects every instruction.
type Chain struct {
	mu    sync.Mutex
	state State
	save  func(State) error // nil for a chain in memory
}

// Genesis is the configuration of a new chain. It cannot contain initial records, which §18 forbids.
type Genesis struct {
	ChainInstanceID cbqs.ID
	Params          map[string]uint64       // optional; names outside "cbqs." are ignored
	Funds           map[cbqs.Address]uint64 // native balances in nano-CBY
}

// New activates a chain at height 0, with the singleton and all parameters at their defaults (§18 rule 1).
func New(g Genesis) (*Chain, error) {
	table := cbqs.ParamTable()
	for _, name := range slices.Sorted(maps.Keys(g.Params)) {
		i := slices.IndexFunc(table, func(p cbqs.Param) bool { return p.Name == name })
		switch {
		case i < 0 && strings.HasPrefix(name, "cbqs."):
			return nil, fmt.Errorf("genesis: unknown parameter %q", name)
		case i >= 0 && g.Params[name] != table[i].Default:
			return nil, fmt.Errorf("genesis: %s must have its default %d, not %d", name, table[i].Default, g.Params[name])
		}
	}
	if n := g.Funds[Registry]; n != 0 {
		return nil, fmt.Errorf("genesis: the native balance of the registry must be 0, not %d", n)
	}
	c := Restore(State{Params: cbqs.DefaultParams()})
	c.state.Records[singletonKey] = append([]byte{cbqs.Version}, g.ChainInstanceID[:]...)
	for address, n := range g.Funds {
		if n != 0 {
			c.state.Native[address] = Nano(n)
		}
	}
	return c, nil
}

// Restore continues from a copy of a state. A record is checked when an instruction or a snapshot reads it.
func Restore(s State) *Chain { return &Chain{state: s.clone()} }

// State returns a copy of the state.
func (c *Chain) State() State {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.state.clone()
}

// Height returns the height of the last block.
func (c *Chain) Height() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.state.Height
}

// Transaction is an encoded instruction and the account that sends it.
type Transaction struct {
	Caller  cbqs.Address
	Payload []byte
}

// Result is the outcome of one transaction.
type Result struct {
	Err   error  // nil if the instruction was admitted; otherwise it had no effect
	Event *Event // nil after an error
	Gas   Gas    // zero for ErrMalformed
}

// Event is what an admitted instruction emits (§16).
type Event struct {
	Emitter cbqs.Address
	Topic   string
	Payload []byte // the id of the stream, or the address of the provider or the owner
}

// Submit adds a block with one instruction.
func (c *Chain) Submit(caller cbqs.Address, in cbqs.Instruction) Result {
	payload, err := cbqs.EncodeInstruction(in)
	if err != nil {
		return malformed(err)
	}
	return c.Block(Transaction{caller, payload})[0]
}

// Block adds one block, and runs its transactions in order at the new height.
func (c *Chain) Block(transactions ...Transaction) []Result {
	c.mu.Lock()
	defer c.mu.Unlock()
	results := make([]Result, len(transactions))
	err := c.change(func() {
		c.advance(1)
		for i, t := range transactions {
			results[i] = c.apply(t)
		}
	})
	if err != nil {
		return slices.Repeat([]Result{{Err: err}}, len(results))
	}
	return results
}

// change runs edit and saves the state. If saving fails it undoes the edit, so that a restart cannot contradict what callers have seen.
func (c *Chain) change(edit func()) error {
	if c.save == nil {
		edit()
		return nil
	}
	before := c.state.clone()
	edit()
	if err := c.save(c.state); err != nil {
		c.state = before
		return fmt.Errorf("%w: %w", ErrNotSaved, err)
	}
	return nil
}

func malformed(err error) Result { return Result{Err: fmt.Errorf("%w: %w", ErrMalformed, err)} }

func (c *Chain) apply(t Transaction) Result {
	in, err := cbqs.DecodeInstruction(t.Payload)
	if err != nil {
		return malformed(err)
	}
	e := begin(&c.state, t.Caller)
	k := e.run(in)
	r := Result{Err: e.err, Gas: e.gas(k, len(t.Payload))}
	if e.err == nil {
		e.commit()
		r.Event = &Event{Registry, k.topic, e.subject}
	}
	return r
}

// Advance adds empty blocks. The height stops at the largest u64.
func (c *Chain) Advance(blocks uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	_ = c.change(func() { c.advance(blocks) }) // if saving fails, the height stays
}

func (c *Chain) advance(blocks uint64) { c.state.Height += min(blocks, math.MaxUint64-c.state.Height) }

// Fund raises the native balance of an address to at least an amount of nano-CBY. It does nothing for a system address.
func (c *Chain) Fund(address cbqs.Address, amount uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !reserved(address) && less(c.state.Native[address], Nano(amount)) {
		c.state.Native[address] = Nano(amount)
	}
}

// SetParam adds a block with one governance write (§15). A refused write changes nothing.
func (c *Chain) SetParam(name string, value uint64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	params := c.state.Params
	if err := params.Set(name, value); err != nil {
		return err
	}
	return c.change(func() {
		c.state.Params = params
		c.advance(1)
	})
}

// Snapshot returns what a broker reads about one stream at the last block (§3), or ErrNoStream.
func (c *Chain) Snapshot(id cbqs.ID) (*cbqs.Snapshot, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := begin(&c.state, cbqs.Address{})
	s := &cbqs.Snapshot{Height: c.state.Height, ChainInstanceID: e.instance, Stream: *e.stream(id), Params: c.state.Params}
	s.Provider = *e.provider(s.Stream.Provider)
	if a := new(cbqs.Account); e.load(accountKey(s.Stream.Owner, s.Stream.Provider), a) {
		s.Account = a
	}
	if e.err != nil {
		return nil, e.err
	}
	return s, nil
}
