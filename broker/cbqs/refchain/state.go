package refchain

import (
	"bytes"
	"fmt"
	"maps"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// State is all that a chain holds. It can be written as JSON.
type State struct {
	Height uint64      `json:"height"`
	Params cbqs.Params `json:"params"`
	// Records is what the registry stores, in canonical bytes, under the keys "singleton", "provider/<address>",
	// "stream/<id>" and "account/<owner>/<provider>".
	Records map[string][]byte            `json:"records"`
	Native  map[cbqs.Address]cbqs.Amount `json:"native"` // without zero balances
}

const singletonKey = "singleton"

func providerKey(a cbqs.Address) string { return "provider/" + a.String() }
func streamKey(id cbqs.ID) string       { return "stream/" + id.String() }

func accountKey(owner, provider cbqs.Address) string {
	return "account/" + owner.String() + "/" + provider.String()
}

func (s State) clone() State {
	c := State{s.Height, s.Params, map[string][]byte{}, map[cbqs.Address]cbqs.Amount{}}
	for key, record := range s.Records {
		c.Records[key] = bytes.Clone(record)
	}
	maps.Copy(c.Native, s.Native)
	return c
}

// execution is one running instruction. It counts the slots that it touches and buffers its writes until commit. It keeps the first error,
// so a handler can be a plain list of checks and changes, and a rejected instruction has no effect.
type execution struct {
	state    *State
	caller   cbqs.Address
	instance cbqs.ID
	err      error

	read    map[any]bool
	hashed  []uint64
	records map[string][]byte // a nil value deletes the record
	native  map[cbqs.Address]cbqs.Amount
	subject []byte // the payload of the event
}

// begin reads the singleton, as every handler must (§4.2).
func begin(s *State, caller cbqs.Address) *execution {
	e := &execution{state: s, caller: caller, read: map[any]bool{singletonKey: true},
		records: map[string][]byte{}, native: map[cbqs.Address]cbqs.Amount{}}
	if b := s.Records[singletonKey]; len(b) == 1+len(e.instance) && b[0] == cbqs.Version {
		e.instance = cbqs.ID(b[1:])
	} else {
		e.err = ErrNotActivated
	}
	return e
}

func (e *execution) require(ok bool, otherwise error) {
	if !ok && e.err == nil {
		e.err = otherwise
	}
}

// param reads a field of the state's parameters.
func (e *execution) param(p *uint64) uint64 {
	e.read[p] = true
	return *p
}

// load reports whether the record exists.
func (e *execution) load(key string, record cbqs.Structure) bool {
	e.read[key] = true
	data, ok := e.state.Records[key]
	if !ok {
		return false
	}
	if err := cbqs.Decode(data, record); err != nil {
		e.require(false, fmt.Errorf("%w: %s: %w", ErrRecord, key, err))
	}
	return true
}

func (e *execution) store(key string, record cbqs.Structure) {
	data, err := cbqs.Encode(record)
	e.require(err == nil, err)
	e.records[key] = data
}

func (e *execution) balance(a cbqs.Address) cbqs.Amount {
	e.read[a] = true
	if b, ok := e.native[a]; ok {
		return b
	}
	return e.state.Native[a]
}

// transfer moves native funds. It writes both balances even for a zero amount, so that every branch costs the same gas (§15.1).
func (e *execution) transfer(from, to cbqs.Address, amount cbqs.Amount) {
	e.native[from] = e.subtract(e.balance(from), amount, ErrFunds)
	e.native[to] = e.add(e.balance(to), amount)
}

// commit applies the writes. Each has its own key, so their order does not matter.
func (e *execution) commit() {
	for key, record := range e.records {
		if e.state.Records[key] = record; record == nil {
			delete(e.state.Records, key)
		}
	}
	for address, balance := range e.native {
		if e.state.Native[address] = balance; isZero(balance) {
			delete(e.state.Native, address)
		}
	}
}
