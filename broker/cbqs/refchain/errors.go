package refchain

import "errors"

// ErrMalformed is the error of a payload that does not decode. It reaches no handler and costs no gas (§15.1).
var ErrMalformed = errors.New("the instruction does not decode")

// ErrNotSaved is the error of a block that a served chain could not write to its file. The block has no effect.
var ErrNotSaved = errors.New("the state cannot be saved")

// The rejections of §4 to §6. CIP-39 assigns them no numbers.
var (
	ErrNotActivated    = errors.New("the registry's singleton is absent or malformed")
	ErrRecord          = errors.New("a stored record is invalid")
	ErrOverflow        = errors.New("a number is too large for its field")
	ErrFunds           = errors.New("a native balance is too low")
	ErrReserved        = errors.New("the address is reserved for the system")
	ErrCallerProvides  = errors.New("the caller is the account's provider")
	ErrProviderExists  = errors.New("the provider is registered already")
	ErrNoProvider      = errors.New("the provider is not registered")
	ErrEndpoints       = errors.New("the endpoints are invalid")
	ErrRotatedTwice    = errors.New("the signing key was already set at this height")
	ErrBelowAssigned   = errors.New("max_streams is below assigned_streams")
	ErrNotAccepting    = errors.New("the provider accepts no new streams")
	ErrProviderFull    = errors.New("the provider has reached its max_streams")
	ErrNonceUsed       = errors.New("the owner has used this nonce before")
	ErrAccountFull     = errors.New("the account has reached cbqs.max_streams_per_account")
	ErrUnderfunded     = errors.New("the account cannot pay for one block with one more stream")
	ErrNoStream        = errors.New("the stream does not exist")
	ErrNotOwner        = errors.New("the caller is not the owner")
	ErrNoChange        = errors.New("the update has neither an admin key nor a generation bump")
	ErrStreamClosed    = errors.New("the stream is closed")
	ErrSolvent         = errors.New("the provider cannot close a stream of an account that can pay for the next block")
	ErrNoAccount       = errors.New("the account does not exist")
	ErrZeroAmount      = errors.New("the amount is zero")
	ErrBelowMinimum    = errors.New("the balance would be below the minimum top-up")
	ErrAboveBalance    = errors.New("the amount is above the balance")
	ErrStreamsActive   = errors.New("the account has active streams")
	ErrSettledInFuture = errors.New("the account was settled at a later height")
)
