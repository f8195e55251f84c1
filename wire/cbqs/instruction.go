package cbqs

// Instruction is a pointer to one of the eight instructions of §5, which the chain runs. A nil field is an absent option.
type Instruction interface{ codeInstruction(*coder) }

// EncodeInstruction returns the payload of a SYS_CBQS transaction: version, tag and body.
func EncodeInstruction(in Instruction) ([]byte, error) {
	return encode(func(c *coder) { c.instruction(&in) })
}

// DecodeInstruction decodes a whole payload. For endpoints it applies the highest limits that any chain can have, not the current ones
// (§15).
func DecodeInstruction(payload []byte) (Instruction, error) {
	return decodeFrame(payload, (*coder).instruction)
}

// RegisterProvider makes the caller a provider, and burns the registration charge.
type RegisterProvider struct {
	SigningKey   Key
	Endpoints    []string
	MaxStreams   uint64
	AcceptsNew   bool
	MetadataHash ID
}

func (in *RegisterProvider) codeInstruction(c *coder) {
	c.key(&in.SigningKey)
	c.endpoints(&in.Endpoints)
	c.u64(&in.MaxStreams)
	c.bool(&in.AcceptsNew)
	c.id(&in.MetadataHash)
}

// UpdateProvider changes the caller's provider record.
type UpdateProvider struct {
	SigningKey   *Key
	Endpoints    *[]string
	MaxStreams   *uint64
	AcceptsNew   *bool
	MetadataHash *ID
}

func (in *UpdateProvider) codeInstruction(c *coder) {
	option(c, &in.SigningKey, c.key)
	option(c, &in.Endpoints, c.endpoints)
	option(c, &in.MaxStreams, c.u64)
	option(c, &in.AcceptsNew, c.bool)
	option(c, &in.MetadataHash, c.id)
}

// CreateStream makes a stream that the caller owns, and burns the creation charge. The caller's account must be funded first.
// StreamID returns the stream's id.
type CreateStream struct {
	OwnerNonce uint64
	Provider   Address
	AdminKey   Key
}

func (in *CreateStream) codeInstruction(c *coder) {
	c.u64(&in.OwnerNonce)
	c.fixed(in.Provider[:])
	c.key(&in.AdminKey)
}

// UpdateStream revokes all grants of a stream, and may replace its admin key.
type UpdateStream struct {
	StreamID                    ID
	AdminKey                    *Key
	BumpAuthorizationGeneration bool
}

func (in *UpdateStream) codeInstruction(c *coder) {
	c.id(&in.StreamID)
	option(c, &in.AdminKey, c.key)
	c.bool(&in.BumpAuthorizationGeneration)
}

// CloseStream closes a stream. The stream's provider may send it only if the owner's account cannot pay for one more block.
type CloseStream struct{ StreamID ID }

func (in *CloseStream) codeInstruction(c *coder) { c.id(&in.StreamID) }

// TopUpAccount moves the caller's money into an account. If the account does not exist yet, only its owner may send it.
type TopUpAccount struct {
	Owner, Provider Address
	Amount          Amount
}

func (in *TopUpAccount) codeInstruction(c *coder) {
	c.fixed(in.Owner[:])
	c.fixed(in.Provider[:])
	c.amount(&in.Amount)
}

// SettleAccount pays the rent that is due. Any caller may send it.
type SettleAccount struct{ Owner, Provider Address }

func (in *SettleAccount) codeInstruction(c *coder) {
	c.fixed(in.Owner[:])
	c.fixed(in.Provider[:])
}

// WithdrawAccount pays out of the caller's account, if it has no active stream. Without an amount it takes the whole balance.
type WithdrawAccount struct {
	Provider Address
	Amount   *Amount
}

func (in *WithdrawAccount) codeInstruction(c *coder) {
	c.fixed(in.Provider[:])
	option(c, &in.Amount, c.amount)
}
