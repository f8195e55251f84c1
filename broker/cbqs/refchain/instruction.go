package refchain

import "github.com/cotalctl/cotalctl/wire/cbqs"

// Instruction is one of the eight instructions of §5. The order of a struct's fields is their order on the wire.
// A nil pointer is an absent option.
type Instruction interface{ run(*execution) }

// RegisterProvider makes the caller a provider, and burns RegistrationCharge.
type RegisterProvider struct {
	SigningKey   cbqs.Key
	Endpoints    []string
	MaxStreams   uint64
	AcceptsNew   bool
	MetadataHash cbqs.ID
}

// UpdateProvider changes the caller's provider record.
type UpdateProvider struct {
	SigningKey   *cbqs.Key
	Endpoints    *[]string
	MaxStreams   *uint64
	AcceptsNew   *bool
	MetadataHash *cbqs.ID
}

// CreateStream makes a stream that the caller owns, and burns CreationCharge. The caller's account must be funded first.
// cbqs.StreamID gives the stream's id.
type CreateStream struct {
	OwnerNonce uint64
	Provider   cbqs.Address
	AdminKey   cbqs.Key
}

// UpdateStream revokes all grants of a stream, and may replace its admin key.
type UpdateStream struct {
	StreamID                    cbqs.ID
	AdminKey                    *cbqs.Key
	BumpAuthorizationGeneration bool
}

// CloseStream ends a stream. Its provider may do so only if the account cannot pay for one more block.
type CloseStream struct{ StreamID cbqs.ID }

// TopUpAccount moves money of the caller into an account. Only the owner can create the account.
type TopUpAccount struct {
	Owner, Provider cbqs.Address
	Amount          cbqs.Amount
}

// SettleAccount pays the rent that is due. Any caller may send it.
type SettleAccount struct{ Owner, Provider cbqs.Address }

// WithdrawAccount pays out of the caller's account, if it has no active stream. Without an amount it takes the whole balance.
type WithdrawAccount struct {
	Provider cbqs.Address
	Amount   *cbqs.Amount
}

// kind is what the text fixes for one instruction: its reservation (§15.1) and the topic of its event (§16).
type kind struct {
	zero          Instruction
	reads, writes uint64
	topic         string
}

// kinds is in the order of the tags, which begin at 1.
var kinds = [...]kind{
	{RegisterProvider{}, 6, 3, "cbqs.provider.registered"},
	{UpdateProvider{}, 4, 1, "cbqs.provider.updated"},
	{CreateStream{}, 11, 8, "cbqs.stream.created"},
	{UpdateStream{}, 2, 1, "cbqs.stream.updated"},
	{CloseStream{}, 7, 6, "cbqs.stream.closed"},
	{TopUpAccount{}, 7, 5, "cbqs.account.credited"},
	{SettleAccount{}, 5, 4, "cbqs.account.settled"},
	{WithdrawAccount{}, 6, 5, "cbqs.account.debited"},
}
