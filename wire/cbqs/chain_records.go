package cbqs

import (
	"fmt"
	"math/big"
	"strings"
)

// Provider is a ProviderRecordV2 (§4.1). Its JSON omits the chain instance, which the snapshot contains.
type Provider struct {
	ChainInstanceID         ID       `json:"-"`
	Provider                Address  `json:"provider"`
	SigningKey              Key      `json:"signing_key"`
	SigningKeySince         uint64   `json:"signing_key_since"`
	PreviousSigningKey      *Key     `json:"previous_signing_key"`
	PreviousSigningKeySince uint64   `json:"previous_signing_key_since"`
	Endpoints               []string `json:"endpoints"`
	AcceptsNew              bool     `json:"accepts_new"`
	MaxStreams              uint64   `json:"max_streams"`
	AssignedStreams         uint64   `json:"assigned_streams"`
	MetadataHash            ID       `json:"metadata_hash"`
}

func (p *Provider) code(c *coder) {
	c.version()
	c.id(&p.ChainInstanceID)
	c.fixed(p.Provider[:])
	c.key(&p.SigningKey)
	c.u64(&p.SigningKeySince)
	option(c, &p.PreviousSigningKey, c.key)
	c.u64(&p.PreviousSigningKeySince)
	c.endpoints(&p.Endpoints)
	c.bool(&p.AcceptsNew)
	c.u64(&p.MaxStreams)
	c.u64(&p.AssignedStreams)
	c.id(&p.MetadataHash)
}

func (c *coder) endpoints(v *[]string) {
	vector(c, v, bound{"endpoints", MaxEndpoints, 4, MalformedFrame}, func(uri *string) {
		c.text(uri, bound{"endpoint", MaxEndpointBytes, 1, MalformedFrame})
	})
}

// KeyAt returns the key that signs the receipts made at a given block height (§10). It reports false if the record no longer has that key.
func (p *Provider) KeyAt(height uint64) (Key, bool) {
	switch {
	case height >= p.SigningKeySince:
		return p.SigningKey, true
	case height >= p.PreviousSigningKeySince && p.PreviousSigningKey != nil:
		return *p.PreviousSigningKey, true
	}
	return Key{}, false
}

// CheckEndpoints applies the three rules of §4.1 to a provider's endpoints. The limit is Params.MaxProviderEndpoints.
func CheckEndpoints(uris []string, limit uint64) error {
	if len(uris) == 0 || uint64(len(uris)) > limit {
		return fmt.Errorf("rule 1: there must be 1 to %d endpoints, not %d", limit, len(uris))
	}
	for _, uri := range uris {
		if err := CheckEndpoint(uri); err != nil {
			return err
		}
	}
	return nil
}

// CheckEndpoint applies rules 2 and 3 of §4.1, as the chain does. Package dial decides whether a client may connect.
func CheckEndpoint(uri string) error {
	switch {
	case len(uri) > MaxEndpointBytes:
		return fmt.Errorf("rule 2: an endpoint has %d bytes; the limit is %d", len(uri), MaxEndpointBytes)
	case !strings.HasPrefix(uri, "wss://"):
		return fmt.Errorf("rule 2: endpoint %+.64q does not begin with wss://", uri)
	case strings.ContainsFunc(uri, func(r rune) bool { return r < 0x21 || r > 0x7e }):
		return fmt.Errorf("rule 3: endpoint %+.64q has a space or a byte that is not printable ASCII", uri)
	}
	return nil
}

// Status is the state of a stream or a lane. Its text is its name.
type Status uint8

// The states.
const (
	Active Status = 1
	Closed Status = 2
)

func (c *coder) status(s *Status) {
	if v := c.tag("status", uint8(*s), uint8(Active), uint8(Closed)); c.reading {
		*s = Status(v)
	}
}

// MarshalText returns the name.
func (s Status) MarshalText() ([]byte, error) {
	switch s {
	case Active:
		return []byte("Active"), nil
	case Closed:
		return []byte("Closed"), nil
	}
	return nil, fmt.Errorf("unknown status %d", s)
}

// UnmarshalText reads the name.
func (s *Status) UnmarshalText(text []byte) error {
	switch string(text) {
	case "Active":
		*s = Active
	case "Closed":
		*s = Closed
	default:
		return fmt.Errorf("the status must be Active or Closed, not %.16q", text)
	}
	return nil
}

// Stream is a StreamRecordV2 (§4.2). Its JSON omits the chain instance, which the snapshot contains.
type Stream struct {
	ChainInstanceID         ID      `json:"-"`
	StreamID                ID      `json:"stream_id"`
	Owner                   Address `json:"owner"`
	OwnerNonce              uint64  `json:"owner_nonce"`
	AdminKey                Key     `json:"admin_key"`
	Provider                Address `json:"provider"`
	AuthorizationGeneration uint64  `json:"authorization_generation"`
	Status                  Status  `json:"status"`
}

func (s *Stream) code(c *coder) {
	c.version()
	c.id(&s.ChainInstanceID)
	c.id(&s.StreamID)
	c.fixed(s.Owner[:])
	c.u64(&s.OwnerNonce)
	c.key(&s.AdminKey)
	c.fixed(s.Provider[:])
	c.u64(&s.AuthorizationGeneration)
	c.status(&s.Status)
}

// Account is a CbqsAccountV2 (§4.3): what one owner has prepaid for its streams at one provider.
type Account struct {
	Owner            Address `json:"owner"`
	Provider         Address `json:"provider"`
	Balance          Amount  `json:"balance"`
	ActiveStreams    uint64  `json:"active_streams"`
	RatePerBlock     Amount  `json:"rate_per_block"`
	LastSettledBlock uint64  `json:"last_settled_block"`
	Suspended        bool    `json:"suspended"`
}

func (a *Account) code(c *coder) {
	c.version()
	c.fixed(a.Owner[:])
	c.fixed(a.Provider[:])
	c.amount(&a.Balance)
	c.u64(&a.ActiveStreams)
	c.amount(&a.RatePerBlock)
	c.u64(&a.LastSettledBlock)
	c.bool(&a.Suspended)
}

// Serviceable reports whether the account is funded at height (§6.2). It is false for nil, on overflow, and before the last settlement.
func (a *Account) Serviceable(height uint64) bool {
	if a == nil || a.Suspended || height < a.LastSettledBlock {
		return false
	}
	due := new(big.Int).SetUint64(height - a.LastSettledBlock)
	if due.Mul(due, a.RatePerBlock.Big()).BitLen() > 128 {
		return false
	}
	return due.Mul(due, new(big.Int).SetUint64(a.ActiveStreams)).Cmp(a.Balance.Big()) <= 0
}
