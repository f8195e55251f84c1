package refchain

import (
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

const (
	rate  = 80_000
	funds = 1_000 * MinTopUp
	uri   = "wss://cbqs.example/ws"
)

var (
	instance = cbqs.ID{0x11}
	// The payer has funds and no record. The first address after the reserved ones has funds too.
	owner, provider, payer, poor = cbqs.Address{0xc1}, cbqs.Address{0xb2}, cbqs.Address{0xd3}, cbqs.Address{0xe4}
	lastReserved, firstFree      = cbqs.Address{19: 0xff}, cbqs.Address{18: 1}

	register = &cbqs.RegisterProvider{SigningKey: cbqs.Key{1}, Endpoints: []string{uri}, MaxStreams: 64, AcceptsNew: true, MetadataHash: cbqs.ID{2}}
	settle   = &cbqs.SettleAccount{Owner: owner, Provider: provider}
	withdraw = &cbqs.WithdrawAccount{Provider: provider}
	bump     = &cbqs.UpdateStream{StreamID: id(0), BumpAuthorizationGeneration: true}
)

func id(nonce uint64) cbqs.ID { return cbqs.StreamID(instance, owner, nonce) }
func create(nonce uint64) *cbqs.CreateStream {
	return &cbqs.CreateStream{OwnerNonce: nonce, Provider: provider, AdminKey: cbqs.Key{3}}
}
func topUp(n uint64) *cbqs.TopUpAccount {
	return &cbqs.TopUpAccount{Owner: owner, Provider: provider, Amount: Nano(n)}
}
func take(n uint64) *cbqs.WithdrawAccount {
	return &cbqs.WithdrawAccount{Provider: provider, Amount: new(Nano(n))}
}

func registerAt(uris ...string) *cbqs.RegisterProvider {
	in := *register
	in.Endpoints = uris
	return &in
}

func encoded(in cbqs.Instruction) []byte {
	payload, err := cbqs.EncodeInstruction(in)
	if err != nil {
		panic(err)
	}
	return payload
}

type rig struct {
	*Chain
	t *testing.T
}

// A step builds state through the chain's own calls.
type step func(rig)

func start(t *testing.T, steps ...step) rig {
	t.Helper()
	c, err := New(Genesis{ChainInstanceID: instance, Funds: map[cbqs.Address]uint64{
		owner: funds, provider: funds, payer: funds, lastReserved: funds, firstFree: funds, poor: CreationCharge - 1,
	}})
	same(t, nil, err)
	r := rig{c, t}
	all(steps...)(r)
	return r
}

func all(steps ...step) step {
	return func(r rig) {
		for _, s := range steps {
			s(r)
		}
	}
}

func do(caller cbqs.Address, in cbqs.Instruction) step {
	return func(r rig) { r.expect(caller, in, nil) }
}
func wait(blocks uint64) step { return func(r rig) { r.Advance(blocks) } }

func govern(name string, value uint64) step {
	return func(r rig) {
		same(r.t, nil, r.SetParam(name, value))
	}
}

var (
	empty      = all()
	registered = do(provider, register)                                     // height 1
	funded     = all(registered, do(owner, topUp(MinTopUp)))                // height 2
	active     = all(funded, do(owner, create(0)))                          // height 3
	closed     = all(active, do(owner, &cbqs.CloseStream{StreamID: id(0)})) // the balance is below MinTopUp
	lapsed     = all(active, wait(MinTopUp/rate+1))                         // in arrears, not yet settled
	suspended  = all(lapsed, do(payer, settle))                             // the balance is 0
	rich       = all(registered, do(owner, topUp(3*MinTopUp)))              // no stream
	twoLapsed  = all(active, do(owner, create(1)), wait(10_000))            // in arrears, not yet settled
)

// expect submits an instruction and checks its error. A rejected instruction must change only the height.
func (r rig) expect(caller cbqs.Address, in cbqs.Instruction, want error) Result {
	r.t.Helper()
	before := r.State()
	got := r.Submit(caller, in)
	if !errors.Is(got.Err, want) {
		r.t.Fatalf("%T: got %v, want %v", in, got.Err, want)
	}
	if want != nil {
		before.Height++
		same(r.t, before, r.State())
		same(r.t, nil, got.Event)
	}
	return got
}

func (r rig) account() *cbqs.Account {
	data, ok := r.State().Records[accountKey(owner, provider)]
	if !ok {
		return nil
	}
	return decoded[cbqs.Account](r.t, data)
}

func (r rig) snapshot() *cbqs.Snapshot {
	r.t.Helper()
	s, err := r.Snapshot(id(0))
	same(r.t, nil, err)
	return s
}

func decoded[T any](t *testing.T, data []byte) *T {
	v := new(T)
	same(t, nil, cbqs.Decode(data, any(v).(cbqs.Structure)))
	return v
}

func same[T any](t *testing.T, want, got T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Fatalf("(-want +got):\n%s", diff)
	}
}
