package refchain

import (
	"math/big"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// The protocol's constants (§15). Amounts are in nano-CBY.
const (
	RegistrationCharge = 5_000_000_000
	CreationCharge     = 5_000_000_000
	MinTopUp           = 1_000_000_000
	ProviderBPS        = 9_000
)

// The system's addresses.
var (
	Burn     = cbqs.Address{}         // receives the two charges
	Registry = cbqs.Address{19: 0x17} // holds the balances of all accounts, and emits the events
	Platform = cbqs.Address{19: 0x18} // receives the rest of the rent after the provider's share
)

// reserved reports whether a is one of the addresses 0x00 to 0xff (§4).
func reserved(a cbqs.Address) bool { return [19]byte(a[:19]) == [19]byte{} }

// Nano returns an amount of nano-CBY.
func Nano(n uint64) cbqs.Amount { return cbqs.Amount{Lo: n} }

func isZero(a cbqs.Amount) bool  { return a == cbqs.Amount{} }
func less(a, b cbqs.Amount) bool { return a.Hi < b.Hi || a.Hi == b.Hi && a.Lo < b.Lo }

func (e *execution) fit(n *big.Int, otherwise error) cbqs.Amount {
	a, ok := cbqs.AmountOf(n)
	e.require(ok, otherwise)
	return a
}

func (e *execution) add(a, b cbqs.Amount) cbqs.Amount {
	return e.fit(new(big.Int).Add(a.Big(), b.Big()), ErrOverflow)
}

func (e *execution) subtract(a, b cbqs.Amount, ifNegative error) cbqs.Amount {
	return e.fit(new(big.Int).Sub(a.Big(), b.Big()), ifNegative)
}

func (e *execution) multiply(a cbqs.Amount, n uint64) cbqs.Amount {
	return e.fit(new(big.Int).Mul(a.Big(), Nano(n).Big()), ErrOverflow)
}

// coversBlock reports whether the account can pay for one block of its active streams.
func (e *execution) coversBlock(a *cbqs.Account) bool {
	return !less(a.Balance, e.multiply(a.RatePerBlock, a.ActiveStreams))
}

func (e *execution) account(owner, provider cbqs.Address) *cbqs.Account {
	a := new(cbqs.Account)
	e.require(e.load(accountKey(owner, provider), a), ErrNoAccount)
	return a
}

// settle pays the rent up to this block. What the balance does not cover is written off (§6.1, §6.3).
func (e *execution) settle(a *cbqs.Account) {
	e.require(e.state.Height >= a.LastSettledBlock, ErrSettledInFuture)
	var paid cbqs.Amount
	if !a.Suspended {
		paid = e.multiply(e.multiply(a.RatePerBlock, e.state.Height-a.LastSettledBlock), a.ActiveStreams)
		if less(a.Balance, paid) {
			paid, a.Suspended = a.Balance, true
		}
		a.Balance = e.subtract(a.Balance, paid, ErrOverflow)
	}
	a.LastSettledBlock = e.state.Height

	n := paid.Big()
	share := e.fit(n.Quo(n.Mul(n, big.NewInt(ProviderBPS)), big.NewInt(10_000)), ErrOverflow)
	e.transfer(Registry, a.Provider, share)
	e.transfer(Registry, Platform, e.subtract(paid, share, ErrOverflow))
}

// finalize resumes, stores or deletes the account. It must run after the handler's other changes (§6.1).
func (e *execution) finalize(a *cbqs.Account) {
	if a.Suspended && e.coversBlock(a) { // any balance covers zero streams
		a.Suspended = false
	}
	if key := accountKey(a.Owner, a.Provider); isZero(a.Balance) && a.ActiveStreams == 0 {
		e.records[key] = nil
	} else {
		e.store(key, a)
	}
}
