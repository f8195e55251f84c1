package refchain

import (
	"encoding/json"
	"fmt"
	"math"
	"testing"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

func TestGenesis(t *testing.T) {
	for name, g := range map[string]Genesis{
		"unknown parameter": {Params: map[string]uint64{"cbqs.rent.burn_bps": 0}},
		"not the default":   {Params: map[string]uint64{"cbqs.max_attempts": 11}},
		"funded registry":   {Funds: map[cbqs.Address]uint64{Registry: 1}},
	} {
		if _, err := New(g); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
	c, err := New(Genesis{instance, map[string]uint64{"cbqs.max_attempts": 10, "other.x": 1}, map[cbqs.Address]uint64{Registry: 0, Platform: 1}})
	same(t, nil, err)
	same(t, State{0, cbqs.DefaultParams(), map[string][]byte{"singleton": append([]byte{2}, instance[:]...)},
		map[cbqs.Address]cbqs.Amount{Platform: Nano(1)}}, c.State())
	rig{new(Chain), t}.expect(provider, register, ErrNotActivated)
}

func TestNewRecords(t *testing.T) {
	r := start(t, wait(9), funded)
	same(t, &cbqs.Account{Owner: owner, Provider: provider, Balance: Nano(MinTopUp), LastSettledBlock: 11}, r.account())
	r.expect(owner, create(0), nil)
	same(t, &cbqs.Snapshot{
		Height: 12, ChainInstanceID: instance, Params: cbqs.DefaultParams(),
		Stream: cbqs.Stream{ChainInstanceID: instance, StreamID: id(0), Owner: owner, AdminKey: cbqs.Key{3}, Provider: provider, Status: cbqs.Active},
		Provider: cbqs.Provider{ChainInstanceID: instance, Provider: provider, SigningKey: cbqs.Key{1}, SigningKeySince: 10,
			Endpoints: []string{uri}, AcceptsNew: true, MaxStreams: 64, AssignedStreams: 1, MetadataHash: cbqs.ID{2}},
		Account: &cbqs.Account{Owner: owner, Provider: provider, Balance: Nano(MinTopUp), ActiveStreams: 1,
			RatePerBlock: Nano(rate), LastSettledBlock: 12},
	}, r.snapshot())
	same(t, Nano(10_000_000_000), r.State().Native[Burn])
}

func TestUpdates(t *testing.T) {
	r := start(t, active)
	want := r.snapshot()
	all(do(owner, bump), do(owner, &cbqs.UpdateStream{StreamID: id(0), AdminKey: &cbqs.Key{7}}),
		do(owner, &cbqs.UpdateStream{StreamID: id(0), AdminKey: &cbqs.Key{8}, BumpAuthorizationGeneration: true}),
		do(provider, &cbqs.UpdateProvider{Endpoints: &[]string{"wss://b"}, MaxStreams: new(uint64(5)),
			AcceptsNew: new(false), MetadataHash: &cbqs.ID{6}}))(r)
	want.Height, want.Stream.AuthorizationGeneration, want.Stream.AdminKey = 7, 3, cbqs.Key{8}
	p := &want.Provider
	p.Endpoints, p.MaxStreams, p.AcceptsNew, p.MetadataHash = []string{"wss://b"}, 5, false, cbqs.ID{6}
	same(t, want, r.snapshot())
}

func TestEvents(t *testing.T) {
	r, stream := start(t), id(0)
	for _, c := range []struct {
		caller  cbqs.Address
		in      cbqs.Instruction
		topic   string
		payload []byte
	}{
		{provider, register, "cbqs.provider.registered", provider[:]},
		{provider, &cbqs.UpdateProvider{}, "cbqs.provider.updated", provider[:]},
		{owner, topUp(MinTopUp), "cbqs.account.credited", owner[:]},
		{payer, topUp(1), "cbqs.account.credited", owner[:]},
		{owner, create(0), "cbqs.stream.created", stream[:]},
		{owner, bump, "cbqs.stream.updated", stream[:]},
		{payer, settle, "cbqs.account.settled", owner[:]},
		{owner, &cbqs.CloseStream{StreamID: stream}, "cbqs.stream.closed", stream[:]},
		{owner, withdraw, "cbqs.account.debited", owner[:]},
	} {
		same(t, &Event{cbqs.Address{19: 0x17}, c.topic, c.payload}, r.expect(c.caller, c.in, nil).Event)
	}
}

func TestBilling(t *testing.T) {
	pay, closeIt, double := do(payer, settle), do(owner, &cbqs.CloseStream{StreamID: id(0)}), govern("cbqs.stream_rate_per_block", 2*rate)
	for name, c := range map[string]struct {
		given                       step
		standing                    string
		balance, provider, platform uint64
	}{
		"ten blocks":               {all(active, wait(9), pay), "billed", MinTopUp - 800_000, 720_000, 80_000},
		"ten blocks in two parts":  {all(active, wait(2), pay, wait(6), pay), "billed", MinTopUp - 800_000, 720_000, 80_000},
		"two streams":              {all(active, do(owner, create(1)), pay), "billed", MinTopUp - 240_000, 216_000, 24_000},
		"exactly paid":             {all(active, wait(MinTopUp/rate-1), pay), "billed", 0, 900_000_000, 100_000_000},
		"the share is truncated":   {all(active, do(payer, topUp(1)), wait(20_000), pay), "suspended", 0, 900_000_000, 100_000_001},
		"a top-up pays no arrears": {all(lapsed, do(payer, topUp(rate))), "billed", rate, 900_000_000, 100_000_000},
		"no rent while suspended":  {all(lapsed, do(payer, topUp(rate-1)), wait(99), pay), "suspended", rate - 1, 900_000_000, 100_000_000},
		"the last stream closes":   {all(suspended, closeIt), "none", 0, 900_000_000, 100_000_000},
		"the provider closes it":   {all(lapsed, do(provider, &cbqs.CloseStream{StreamID: id(0)})), "none", 0, 900_000_000, 100_000_000},
		"a residue stays":          {all(suspended, do(payer, topUp(1)), closeIt), "idle", 1, 900_000_000, 100_000_000},
		"a run keeps its rate":     {all(active, double, do(owner, create(1)), pay), "billed", MinTopUp - 320_000, 288_000, 32_000},
		"a new run, a new rate":    {all(closed, double, do(owner, create(1)), pay), "billed", MinTopUp - 240_000, 216_000, 24_000},
		"the greatest height":      {all(active, wait(math.MaxUint64), pay), "suspended", 0, 900_000_000, 100_000_000},
	} {
		t.Run(name, func(t *testing.T) {
			r := start(t, c.given)
			native := r.State().Native
			same(t, c.standing, standing(r.snapshot().Account))
			same(t, []cbqs.Amount{Nano(c.balance), Nano(funds - RegistrationCharge + c.provider), Nano(c.platform)},
				[]cbqs.Amount{native[Registry], native[provider], native[Platform]})
			audit(t, r.State())
		})
	}
}

// form replaces the values of decoded JSON by their types.
func form(v any) any {
	object, ok := v.(map[string]any)
	if !ok {
		return fmt.Sprintf("%T", v)
	}
	delete(object, "params") // the example has a placeholder for them
	for name, member := range object {
		object[name] = form(member)
	}
	return object
}

func TestSnapshot(t *testing.T) {
	r := start(t, active, govern("cbqs.max_attempts", 3))
	if r.SetParam("cbqs.max_attempts", 0) == nil {
		t.Error("a value below the minimum was accepted")
	}
	same(t, []uint64{4, 3}, []uint64{r.Height(), r.snapshot().Params.MaxAttempts})
	if _, err := r.Snapshot(id(1)); err != ErrNoStream {
		t.Errorf("an unknown stream: got %v", err)
	}

	data, err := json.Marshal(r.snapshot())
	same(t, nil, err)
	var example struct{ Body any }
	var written any
	readJSON(t, "snapshot-example.json", &example)
	same(t, nil, json.Unmarshal(data, &written))
	same(t, form(example.Body), form(written))
}
