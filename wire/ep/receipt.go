package ep

import (
	"encoding/json"
	"strconv"
	"time"

	"github.com/cotalctl/cotalctl/wire"
)

// ClockSlack is how far the clocks of a signer and a verifier may differ.
const ClockSlack = time.Minute

// Receipt binds a request to its outcome (§13.10). It is evidence, and gives no authority.
type Receipt struct {
	Seal
	RequestID     string         `json:"requestId"`
	SourceSeq     uint64         `json:"sourceSeq"`
	Endpoint      string         `json:"endpoint"`
	Command       string         `json:"command"`
	Instance      Emitter        `json:"instance"`
	Caller        Caller         `json:"caller"`
	SchemaDigests Digests        `json:"schemaDigests"`
	ArgsDigest    string         `json:"argsDigest,omitzero"`
	Outcome       ReceiptOutcome `json:"outcome"`
	ResultDigest  string         `json:"resultDigest,omitzero"`
	TS            int64          `json:"ts"` // the signing time
}

// Emitter is the instance that signed a receipt. After a crash it may differ from the instance that ran the handler.
type Emitter struct {
	ID string `json:"id"` // the instance's principal
	Incarnation
}

// ReceiptOutcome says how the work has ended.
type ReceiptOutcome struct {
	OK   bool `json:"ok"`
	Code Code `json:"code,omitzero"`
}

// Receipted reports whether accepted work gets a receipt. Work with a payment does, even if the contract has since dropped the price.
func (d *Decision) Receipted(c *Contract) bool {
	slot, _ := ParseSlot(d.Request.Auth) // the instance refuses an unreadable slot
	command := c.Commands[d.Request.Op.Command]
	return command != nil && command.Priced || slot.Payment != "" || slot.Receipt
}

// ReceiptFact is the subject of the receipt of an acceptance.
func (d *Decision) ReceiptFact(space Space, endpoint string) string {
	return d.Work(space, endpoint).Fact("receipt", strconv.FormatUint(d.SourceSeq, 10))
}

// Receipt builds a receipt without its instance, time and signature. end must have the terminal fact. For a plain journal command
// that has run, end must also have the claim, which stores the outcome.
func (d *Decision) Receipt(space Space, endpoint string, end Settled) Receipt {
	r := Receipt{Seal: Seal{V: 1, Space: space}, RequestID: d.ID, SourceSeq: d.SourceSeq, Endpoint: endpoint, Command: d.Request.Op.Command,
		Caller: d.Caller, SchemaDigests: d.ContractDigests, ArgsDigest: ValueDigest(d.Request.Args)}
	switch {
	case end.Result != nil:
		r.Outcome, r.ResultDigest = outcomeOf(end.Result.Error, stateCodes[end.Result.State]), ValueDigest(end.Result.Data)
	case end.Effect != nil && end.Effect.Cancelled != nil:
		r.Outcome.Code = Cancelled
	case end.Effect != nil:
		r.Outcome = end.Claim.Ended
	default:
		s := end.Lease.Settled
		r.Outcome, r.ResultDigest = outcomeOf(s.Error, dispositionCodes[s.Disposition]), ValueDigest(s.Data)
	}
	return r
}

// The error codes for a receipt whose terminal fact is neither a success nor has an error of its own.
var (
	stateCodes       = map[State]Code{GoalFailed: Internal, GoalCancelled: Cancelled, GoalExpired: Expired, GoalUncertain: DeadlineExceeded}
	dispositionCodes = map[string]Code{WorkExpired: Expired, WorkRetired: Cancelled}
)

func outcomeOf(failure *Error, code Code) ReceiptOutcome {
	if failure != nil {
		code = failure.Code
	}
	return ReceiptOutcome{code == "", code}
}

// ValueDigest returns the digest of a value's canonical form, or "" if the value is absent (§13.7). A value without a canonical form is
// digested as it is, and so matches no receipt.
func ValueDigest(value json.RawMessage) string {
	if len(value) == 0 {
		return ""
	} else if canonical, err := Canonical(value); err == nil {
		value = canonical
	}
	return Digest(value)
}

// Attests reports whether r matches derived, which comes from [Decision.Receipt].
func (r Receipt) Attests(derived Receipt) bool {
	r.Signer, r.Sig, r.Instance, r.TS = Key{}, "", Emitter{}, 0
	return r == derived
}

// Receipt verifies the signature of a receipt. Its key must have been valid when it signed, and must not be revoked. It may have
// expired since, because a receipt outlasts every credential.
func (t *Trust) Receipt(data []byte) (*Receipt, error) {
	const what = "the receipt"
	r := new(Receipt)
	if err := readSealed(what, data, r, &r.Seal); err != nil {
		return nil, err
	} else if !wire.ValidEndpoint(r.Endpoint) || !r.Caller.Valid() || !ValidID(r.RequestID) || r.Outcome.OK != (r.Outcome.Code == "") {
		return nil, Refuse(ContractInvalid, "%s: its endpoint, caller, requestId or outcome is malformed", what)
	}
	a, err := t.attested(what, data, r.Seal, wire.RoleReceipts, r.Endpoint, r.TS, time.UnixMilli(r.TS))
	if err != nil {
		return nil, err
	} else if _, principal := a.Principal(); principal && a.Owner != r.Instance.ID {
		return nil, Refuse(PermissionDenied, "%s names the instance %.140s, but key %s belongs to %s", what, r.Instance.ID, a.KeyID, a.Owner)
	} else if r.TS > t.Now.Add(ClockSlack).UnixMilli() {
		return nil, Refuse(PermissionDenied, "%s is dated in the future", what)
	}
	return r, nil
}
