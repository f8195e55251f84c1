package refchain

import (
	"fmt"
	"math"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// kind is the gas reservation (§15.1) and the event topic (§16) of an instruction.
type kind struct {
	reads, writes uint64
	topic         string
}

func (e *execution) run(instruction cbqs.Instruction) (k kind) {
	switch in := instruction.(type) {
	case *cbqs.RegisterProvider:
		k = kind{6, 3, "cbqs.provider.registered"}
		e.registerProvider(in)
	case *cbqs.UpdateProvider:
		k = kind{4, 1, "cbqs.provider.updated"}
		e.updateProvider(in)
	case *cbqs.CreateStream:
		k = kind{11, 8, "cbqs.stream.created"}
		e.createStream(in)
	case *cbqs.UpdateStream:
		k = kind{2, 1, "cbqs.stream.updated"}
		e.updateStream(in)
	case *cbqs.CloseStream:
		k = kind{7, 6, "cbqs.stream.closed"}
		e.closeStream(in)
	case *cbqs.TopUpAccount:
		k = kind{7, 5, "cbqs.account.credited"}
		e.topUpAccount(in)
	case *cbqs.SettleAccount:
		k = kind{5, 4, "cbqs.account.settled"}
		e.settleAccount(in)
	case *cbqs.WithdrawAccount:
		k = kind{6, 5, "cbqs.account.debited"}
		e.withdrawAccount(in)
	}
	return k
}

func (e *execution) registerProvider(in *cbqs.RegisterProvider) {
	e.require(!reserved(e.caller), ErrReserved)
	e.require(!e.load(providerKey(e.caller), new(cbqs.Provider)), ErrProviderExists)
	e.checkEndpoints(&in.Endpoints)
	e.transfer(e.caller, Burn, Nano(RegistrationCharge))
	e.store(providerKey(e.caller), &cbqs.Provider{
		ChainInstanceID: e.instance, Provider: e.caller, SigningKey: in.SigningKey, SigningKeySince: e.state.Height,
		Endpoints: in.Endpoints, AcceptsNew: in.AcceptsNew, MaxStreams: in.MaxStreams, MetadataHash: in.MetadataHash,
	})
	e.subject = e.caller[:]
}

func (e *execution) updateProvider(in *cbqs.UpdateProvider) {
	p := e.provider(e.caller)
	e.checkEndpoints(in.Endpoints)
	e.require(in.MaxStreams == nil || *in.MaxStreams >= p.AssignedStreams, ErrBelowAssigned)
	if in.SigningKey != nil {
		e.require(p.SigningKeySince != e.state.Height, ErrRotatedTwice)
		p.PreviousSigningKey, p.PreviousSigningKeySince = new(p.SigningKey), p.SigningKeySince
		p.SigningKey, p.SigningKeySince = *in.SigningKey, e.state.Height
	}
	update(&p.Endpoints, in.Endpoints)
	update(&p.MaxStreams, in.MaxStreams)
	update(&p.AcceptsNew, in.AcceptsNew)
	update(&p.MetadataHash, in.MetadataHash)
	e.store(providerKey(e.caller), p)
	e.subject = e.caller[:]
}

func (e *execution) createStream(in *cbqs.CreateStream) {
	id := cbqs.StreamID(e.instance, e.caller, in.OwnerNonce)
	e.hashed = append(e.hashed, uint64(len(cbqs.DomainStreamID)+len(e.instance)+len(e.caller)+8))
	e.require(e.caller != in.Provider, ErrCallerProvides)
	e.require(!reserved(e.caller), ErrReserved)
	p := e.provider(in.Provider)
	e.require(p.AcceptsNew, ErrNotAccepting)
	e.require(p.AssignedStreams < p.MaxStreams, ErrProviderFull)
	e.require(!e.load(streamKey(id), new(cbqs.Stream)), ErrNonceUsed)
	a := e.account(e.caller, in.Provider)
	e.require(a.ActiveStreams < e.param(&e.state.Params.MaxStreamsPerAccount), ErrAccountFull)

	e.settle(a)
	// The first stream sets the account's rate. The funding check below must use that rate (§4.3).
	if rate := e.param(&e.state.Params.StreamRatePerBlock); a.ActiveStreams == 0 {
		a.RatePerBlock = Nano(rate)
	}
	a.ActiveStreams++
	p.AssignedStreams++
	e.require(e.coversBlock(a), ErrUnderfunded)
	e.transfer(e.caller, Burn, Nano(CreationCharge))
	e.store(providerKey(in.Provider), p)
	e.store(streamKey(id), &cbqs.Stream{
		ChainInstanceID: e.instance, StreamID: id, Owner: e.caller, OwnerNonce: in.OwnerNonce,
		AdminKey: in.AdminKey, Provider: in.Provider, Status: cbqs.Active,
	})
	e.finalize(a)
	e.subject = id[:]
}

func (e *execution) updateStream(in *cbqs.UpdateStream) {
	s := e.stream(in.StreamID)
	e.require(e.caller == s.Owner, ErrNotOwner)
	e.require(in.AdminKey != nil || in.BumpAuthorizationGeneration, ErrNoChange)
	e.require(s.Status == cbqs.Active, ErrStreamClosed)
	e.require(s.AuthorizationGeneration < math.MaxUint64, ErrOverflow)
	update(&s.AdminKey, in.AdminKey)
	s.AuthorizationGeneration++ // rises only once, even if the update both changes the key and asks for a new generation (§5)
	e.store(streamKey(in.StreamID), s)
	e.subject = in.StreamID[:]
}

func (e *execution) closeStream(in *cbqs.CloseStream) {
	s := e.stream(in.StreamID)
	e.require(e.caller == s.Owner || e.caller == s.Provider, ErrNotOwner)
	e.require(s.Status == cbqs.Active, ErrStreamClosed)
	a, p := e.account(s.Owner, s.Provider), e.provider(s.Provider)
	e.require(a.ActiveStreams > 0 && p.AssignedStreams > 0, ErrRecord)

	e.settle(a)
	e.require(e.caller == s.Owner || !e.coversBlock(a), ErrSolvent)
	s.Status = cbqs.Closed
	a.ActiveStreams--
	p.AssignedStreams--
	e.store(streamKey(in.StreamID), s)
	e.store(providerKey(s.Provider), p)
	e.finalize(a)
	e.subject = in.StreamID[:]
}

func (e *execution) topUpAccount(in *cbqs.TopUpAccount) {
	e.require(e.caller != in.Provider, ErrCallerProvides)
	e.require(!reserved(e.caller) && !reserved(in.Owner), ErrReserved)
	a := &cbqs.Account{Owner: in.Owner, Provider: in.Provider, LastSettledBlock: e.state.Height}
	if !e.load(accountKey(in.Owner, in.Provider), a) {
		e.require(e.caller == in.Owner, ErrNoAccount)
		e.require(!less(in.Amount, Nano(MinTopUp)), ErrBelowMinimum)
	}
	e.provider(in.Provider)
	e.require(!isZero(in.Amount), ErrZeroAmount)

	e.settle(a)
	e.transfer(e.caller, Registry, in.Amount)
	a.Balance = e.add(a.Balance, in.Amount)
	e.finalize(a)
	e.subject = in.Owner[:]
}

func (e *execution) settleAccount(in *cbqs.SettleAccount) {
	a := e.account(in.Owner, in.Provider)
	e.settle(a)
	e.finalize(a)
	e.subject = in.Owner[:]
}

func (e *execution) withdrawAccount(in *cbqs.WithdrawAccount) {
	a := e.account(e.caller, in.Provider)
	e.settle(a)
	amount := a.Balance
	update(&amount, in.Amount)
	e.require(in.Amount == nil || !isZero(amount), ErrZeroAmount)
	a.Balance = e.subtract(a.Balance, amount, ErrAboveBalance)
	e.require(a.ActiveStreams == 0, ErrStreamsActive)
	e.require(isZero(a.Balance) || !less(a.Balance, Nano(MinTopUp)), ErrBelowMinimum)
	e.transfer(Registry, e.caller, amount)
	e.finalize(a)
	e.subject = e.caller[:]
}

func update[T any](field, option *T) {
	if option != nil {
		*field = *option
	}
}

func (e *execution) provider(address cbqs.Address) *cbqs.Provider {
	p := new(cbqs.Provider)
	e.require(e.load(providerKey(address), p), ErrNoProvider)
	return p
}

func (e *execution) stream(id cbqs.ID) *cbqs.Stream {
	s := new(cbqs.Stream)
	e.require(e.load(streamKey(id), s), ErrNoStream)
	return s
}

// checkEndpoints validates a provider's endpoints. It reads both parameters even if uris is nil, so that every branch costs the same gas
// (§15.1).
func (e *execution) checkEndpoints(uris *[]string) {
	limit := e.param(&e.state.Params.MaxProviderEndpoints)
	e.param(&e.state.Params.MaxProviderEndpointURIBytes) // read only for gas; Decode has already enforced this limit
	if uris == nil {
		return
	}
	if err := cbqs.CheckEndpoints(*uris, limit); err != nil {
		e.require(false, fmt.Errorf("%w: %w", ErrEndpoints, err))
	}
}
