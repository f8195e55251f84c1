package refchain

import (
	"math"
	"slices"
	"testing"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

type attempt struct {
	given  step
	caller cbqs.Address
	in     cbqs.Instruction
}

// Each row has a rejected attempt and an accepted control that differs as little as possible. Zero fields of the control are copied from
// the rejected attempt.
func TestRejections(t *testing.T) {
	endpoints := func(n int) []string { return slices.Repeat([]string{uri}, n) }
	limit := func(n uint64) *cbqs.UpdateProvider { return &cbqs.UpdateProvider{MaxStreams: &n} }
	gift := func(to cbqs.Address) *cbqs.TopUpAccount {
		return &cbqs.TopUpAccount{Owner: to, Provider: provider, Amount: Nano(MinTopUp)}
	}
	// leaving(n) waits until, at the next block, the account has n blocks of rent left.
	leaving := func(n uint64) step { return all(active, wait(MinTopUp/rate-1-n)) }
	closeIt, elsewhere := &cbqs.CloseStream{StreamID: id(0)}, cbqs.Address{7}
	for name, c := range map[string]struct {
		want              error
		rejected, control attempt
	}{
		"register reserved":     {ErrReserved, attempt{empty, lastReserved, register}, attempt{caller: firstFree}},
		"register twice":        {ErrProviderExists, attempt{registered, provider, register}, attempt{caller: payer}},
		"register no endpoint":  {ErrEndpoints, attempt{empty, provider, registerAt()}, attempt{in: register}},
		"register 5 endpoints":  {ErrEndpoints, attempt{empty, provider, registerAt(endpoints(5)...)}, attempt{in: registerAt(endpoints(4)...)}},
		"register other scheme": {ErrEndpoints, attempt{empty, provider, registerAt(uri, "WSS://a")}, attempt{in: registerAt(uri, "wss://a")}},
		"register space":        {ErrEndpoints, attempt{empty, provider, registerAt("wss://a b")}, attempt{in: registerAt("wss://~a!b")}},
		"register unpaid":       {ErrFunds, attempt{empty, poor, register}, attempt{caller: payer}},
		"register 8 endpoints": {ErrEndpoints, attempt{govern("cbqs.max_provider_endpoints", 7), provider, registerAt(endpoints(8)...)},
			attempt{in: registerAt(endpoints(7)...)}},

		"update no provider": {ErrNoProvider, attempt{registered, payer, &cbqs.UpdateProvider{}}, attempt{caller: provider}},
		"update below count": {ErrBelowAssigned, attempt{active, provider, limit(0)}, attempt{in: limit(1)}},
		"update no endpoint": {ErrEndpoints, attempt{registered, provider, &cbqs.UpdateProvider{Endpoints: new(endpoints(0))}},
			attempt{in: &cbqs.UpdateProvider{Endpoints: new(endpoints(1))}}},

		"create at oneself":  {ErrCallerProvides, attempt{funded, provider, create(0)}, attempt{caller: owner}},
		"create reserved":    {ErrReserved, attempt{funded, lastReserved, create(0)}, attempt{caller: owner}},
		"create no provider": {ErrNoProvider, attempt{funded, owner, &cbqs.CreateStream{Provider: elsewhere}}, attempt{in: create(0)}},
		"create no account":  {ErrNoAccount, attempt{registered, owner, create(0)}, attempt{given: funded}},
		"create closed id":   {ErrNonceUsed, attempt{closed, owner, create(0)}, attempt{in: create(1)}},
		"create underfunded": {ErrUnderfunded, attempt{leaving(1), owner, create(1)}, attempt{given: leaving(2)}},
		"create not accepting": {ErrNotAccepting, attempt{all(funded, do(provider, &cbqs.UpdateProvider{AcceptsNew: new(false)})), owner, create(0)},
			attempt{given: funded}},
		"create provider full": {ErrProviderFull, attempt{all(active, do(provider, limit(1))), owner, create(1)},
			attempt{given: all(active, do(provider, limit(2)))}},
		"create account full": {ErrAccountFull, attempt{all(active, govern("cbqs.max_streams_per_account", 1)), owner, create(1)},
			attempt{given: all(active, govern("cbqs.max_streams_per_account", 2))}},
		"create at the new rate": {ErrUnderfunded,
			attempt{all(leaving(1), do(owner, closeIt), govern("cbqs.stream_rate_per_block", rate+10)), owner, create(1)},
			attempt{given: all(leaving(1), do(owner, closeIt))}},
		"create unpaid": {ErrFunds, attempt{all(registered, do(owner, topUp(funds-CreationCharge+1))), owner, create(0)},
			attempt{given: all(registered, do(owner, topUp(funds-CreationCharge)))}},

		"bump no stream":    {ErrNoStream, attempt{funded, owner, bump}, attempt{given: active}},
		"bump by provider":  {ErrNotOwner, attempt{active, provider, bump}, attempt{caller: owner}},
		"bump nothing":      {ErrNoChange, attempt{active, owner, &cbqs.UpdateStream{StreamID: id(0)}}, attempt{in: bump}},
		"bump closed":       {ErrStreamClosed, attempt{closed, owner, bump}, attempt{given: suspended}},
		"close no stream":   {ErrNoStream, attempt{funded, owner, closeIt}, attempt{given: active}},
		"close by stranger": {ErrNotOwner, attempt{suspended, payer, closeIt}, attempt{caller: provider}},
		"close twice":       {ErrStreamClosed, attempt{closed, owner, closeIt}, attempt{given: active}},
		"close solvent":     {ErrSolvent, attempt{leaving(1), provider, closeIt}, attempt{given: leaving(0)}},

		"top up by provider":    {ErrCallerProvides, attempt{funded, provider, topUp(1)}, attempt{caller: payer}},
		"top up by reserved":    {ErrReserved, attempt{funded, lastReserved, topUp(1)}, attempt{caller: firstFree}},
		"top up reserved owner": {ErrReserved, attempt{funded, payer, gift(lastReserved)}, attempt{in: gift(owner)}},
		"top up creates":        {ErrNoAccount, attempt{registered, payer, gift(owner)}, attempt{caller: owner}},
		"top up too little":     {ErrBelowMinimum, attempt{registered, owner, topUp(MinTopUp - 1)}, attempt{in: topUp(MinTopUp)}},
		"top up no provider":    {ErrNoProvider, attempt{empty, owner, gift(owner)}, attempt{given: registered}},
		"top up zero":           {ErrZeroAmount, attempt{funded, owner, topUp(0)}, attempt{in: topUp(1)}},
		"top up unpaid":         {ErrFunds, attempt{lapsed, payer, topUp(funds + 1)}, attempt{in: topUp(funds)}},

		"settle no account":   {ErrNoAccount, attempt{registered, poor, settle}, attempt{given: funded}},
		"withdraw no account": {ErrNoAccount, attempt{funded, payer, withdraw}, attempt{caller: owner}},
		"withdraw zero":       {ErrZeroAmount, attempt{rich, owner, take(0)}, attempt{in: take(1)}},
		"withdraw too much":   {ErrAboveBalance, attempt{rich, owner, take(3*MinTopUp + 1)}, attempt{in: take(3 * MinTopUp)}},
		"withdraw to dust":    {ErrBelowMinimum, attempt{rich, owner, take(2*MinTopUp + 1)}, attempt{in: take(2 * MinTopUp)}},
		"withdraw active":     {ErrStreamsActive, attempt{active, owner, withdraw}, attempt{given: closed}},
	} {
		t.Run(name, func(t *testing.T) {
			a := c.rejected
			start(t, a.given).expect(a.caller, a.in, c.want)
			if c.control.given != nil {
				a.given = c.control.given
			}
			if c.control.caller != Burn {
				a.caller = c.control.caller
			}
			if c.control.in != nil {
				a.in = c.control.in
			}
			start(t, a.given).expect(a.caller, a.in, nil)
		})
	}
}

func TestOneRotationInABlock(t *testing.T) {
	r := start(t, active)
	rotate := func(key byte) Transaction {
		return Transaction{provider, encoded(&cbqs.UpdateProvider{SigningKey: &cbqs.Key{key}})}
	}
	if got := r.Block(rotate(7), rotate(8)); got[0].Err != nil || got[1].Err != ErrRotatedTwice {
		t.Fatalf("got %v and %v", got[0].Err, got[1].Err)
	}
	same(t, cbqs.Key{7}, r.snapshot().Provider.SigningKey)
	r.Block(rotate(9))
	p := r.snapshot().Provider
	same(t, []any{cbqs.Key{9}, uint64(5), &cbqs.Key{7}, uint64(4)},
		[]any{p.SigningKey, p.SigningKeySince, p.PreviousSigningKey, p.PreviousSigningKeySince})
}

func edit[T any](key string, change func(*T)) func(*testing.T, *State) {
	return func(t *testing.T, s *State) {
		record := decoded[T](t, s.Records[key])
		change(record)
		s.Records[key], _ = cbqs.Encode(any(record).(cbqs.Structure))
	}
}

// No instruction leads to these states, but Restore can.
func TestDamagedStateFailsClosed(t *testing.T) {
	version1 := func(key string) func(*testing.T, *State) {
		return func(_ *testing.T, s *State) { s.Records[key][0] = 1 }
	}
	account, most, closeIt := accountKey(owner, provider), cbqs.Amount{Hi: math.MaxUint64, Lo: math.MaxUint64}, &cbqs.CloseStream{StreamID: id(0)}
	for name, c := range map[string]struct {
		in     cbqs.Instruction
		want   error
		damage func(*testing.T, *State)
	}{
		"no singleton":     {bump, ErrNotActivated, func(_ *testing.T, s *State) { delete(s.Records, singletonKey) }},
		"singleton 1":      {bump, ErrNotActivated, version1(singletonKey)},
		"provider 1":       {closeIt, cbqs.UnsupportedVersion, version1(providerKey(provider))},
		"stream 1":         {closeIt, cbqs.UnsupportedVersion, version1(streamKey(id(0)))},
		"account 1":        {topUp(MinTopUp), cbqs.UnsupportedVersion, version1(account)},
		"no custody":       {settle, ErrFunds, func(_ *testing.T, s *State) { delete(s.Native, Registry) }},
		"credit overflows": {settle, ErrOverflow, func(_ *testing.T, s *State) { s.Native[provider] = most }},
		"rent overflows":   {settle, ErrOverflow, edit(account, func(a *cbqs.Account) { a.RatePerBlock, a.ActiveStreams = most, 2 })},
		"settled later":    {settle, ErrSettledInFuture, edit(account, func(a *cbqs.Account) { a.LastSettledBlock = 5 })},
		"stream uncounted": {closeIt, ErrRecord, edit(account, func(a *cbqs.Account) { a.ActiveStreams = 0 })},
		"last generation":  {bump, ErrOverflow, edit(streamKey(id(0)), func(s *cbqs.Stream) { s.AuthorizationGeneration = math.MaxUint64 })},
	} {
		t.Run(name, func(t *testing.T) {
			s := start(t, active).State()
			rig{Restore(s), t}.expect(owner, c.in, nil)
			c.damage(t, &s)
			rig{Restore(s), t}.expect(owner, c.in, c.want)
		})
	}
}
