package refchain

import (
	"math/big"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// audit checks the invariants that hold after every block of a chain created by start.
func audit(t *testing.T, s State) {
	t.Helper()
	var supply, custody, burned big.Int
	counts := map[string]uint64{} // for each provider and account: its stream counter minus its active streams
	for key, data := range s.Records {
		switch kind, _, _ := strings.Cut(key, "/"); kind {
		case "provider":
			p := decoded[cbqs.Provider](t, data)
			counts[key] += p.AssignedStreams
			burned.Add(&burned, big.NewInt(RegistrationCharge))
			if p.AssignedStreams > p.MaxStreams {
				t.Fatalf("over its limit: %+v", p)
			}
		case "stream":
			burned.Add(&burned, big.NewInt(CreationCharge))
			if s := decoded[cbqs.Stream](t, data); s.Status == cbqs.Active {
				counts[providerKey(s.Provider)]--
				counts[accountKey(s.Owner, s.Provider)]--
			}
		case "account":
			a := decoded[cbqs.Account](t, data)
			counts[key] += a.ActiveStreams
			custody.Add(&custody, a.Balance.Big())
			if a.Suspended && a.Balance.Lo >= a.RatePerBlock.Lo*a.ActiveStreams || a.ActiveStreams == 0 && isZero(a.Balance) {
				t.Fatalf("not finalized: %+v", a)
			}
		}
	}
	for key, n := range counts {
		if n != 0 {
			t.Fatalf("%s: the counter is off by %d", key, int64(n))
		}
	}
	for _, balance := range s.Native {
		supply.Add(&supply, balance.Big())
	}
	got := [...]string{supply.String(), s.Native[Registry].String(), s.Native[Burn].String()}
	if want := [...]string{Nano(5*funds + CreationCharge - 1).String(), custody.String(), burned.String()}; got != want {
		t.Fatalf("supply, custody and burned: got %v, want %v", got, want)
	}
}

// checked runs one transaction in its own block and checks the invariants that hold for any payload.
func (r rig) checked(tx Transaction) Result {
	before := r.State()
	got := r.Block(tx)[0]
	after, g := r.State(), got.Gas
	before.Height++
	switch {
	case (got.Err == nil) != (got.Event != nil):
		r.t.Fatalf("got the error %v and the event %v", got.Err, got.Event)
	case got.Err != nil && !reflect.DeepEqual(before, after):
		r.t.Fatalf("a rejection changed the state: %v", got.Err)
	case got.Err == nil && (g.StateReads != g.ChargedReads || g.StateWrites != g.ChargedWrites):
		r.t.Fatalf("%s did not use exactly its reservation: %+v", got.Event.Topic, g)
	}
	audit(r.t, after)
	return got
}

func pick[T any](random *rand.Rand, from ...T) T { return from[random.IntN(len(from))] }

func randomTransaction(random *rand.Rand, step int) Transaction {
	o, p := pick(random, owner, payer), pick(random, provider, provider, payer) // the payer has both roles
	nonce := uint64(step/30 + random.IntN(3))                                   // each nonce is tried for a while
	stream := cbqs.StreamID(instance, o, random.Uint64N(nonce+1))
	amount := Nano(pick[uint64](random, 0, 1, rate, rate+7, MinTopUp, MinTopUp+3, 2*MinTopUp, 9*MinTopUp))
	caller := pick(random, o, o, o, o, o, o, o, p, poor, Registry)
	in := pick[cbqs.Instruction](random, &cbqs.CreateStream{OwnerNonce: nonce, Provider: p},
		&cbqs.UpdateStream{StreamID: stream, BumpAuthorizationGeneration: true}, &cbqs.CloseStream{StreamID: stream},
		&cbqs.CloseStream{StreamID: stream}, &cbqs.TopUpAccount{Owner: o, Provider: p, Amount: amount},
		&cbqs.SettleAccount{Owner: o, Provider: p}, &cbqs.WithdrawAccount{Provider: p, Amount: pick(random, nil, &amount)})
	if random.IntN(8) == 0 {
		caller, in = p, pick[cbqs.Instruction](random, register, &cbqs.UpdateProvider{SigningKey: &cbqs.Key{}, MaxStreams: new(random.Uint64N(20))})
	}
	return Transaction{caller, encoded(in)}
}

func TestRandomModel(t *testing.T) {
	seen := map[string]int{}
	for seed := range uint64(8) {
		random := rand.New(rand.NewPCG(seed, 39))
		r, twin := start(t), start(t)
		for step := range 500 {
			idle := all(wait(pick[uint64](random, 0, 0, 0, 5, 2000)), govern("cbqs.stream_rate_per_block", pick[uint64](random, rate, 50_010)))
			idle(r)
			idle(twin)
			tx := randomTransaction(random, step)
			got := r.checked(tx)
			if again := twin.Block(tx)[0]; !reflect.DeepEqual(got, again) {
				t.Fatalf("seed %d, step %d: got %+v, then %+v", seed, step, got, again)
			}
			if got.Err == nil {
				seen[got.Event.Topic]++
				seen[standing(r.account())]++
			}
		}
		same(t, r.State(), twin.State())
	}
	same(t, 8+4, len(seen)) // all 8 instructions were admitted, and the account reached all 4 states
	t.Log(seen)
}
