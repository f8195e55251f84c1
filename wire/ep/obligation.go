package ep

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/wire"
)

// States of an [Obligation], beside [Accepted] and [Rejected]. An entry goes from provisional to rejected, or to accepted and
// then to terminal.
const (
	Provisional = "provisional"
	Terminal    = "terminal"
)

// Classes of an [Obligation]: where it is decided.
const (
	ByFact = "epf"  // decided on the subject of the decision fact
	BySelf = "self" // decided on the entry itself
)

// NoTarget replaces the lifecycle UID in the key of an untargeted obligation.
const NoTarget = "ep"

// Obligation records work being admitted, so that a concurrent retirement or policy change cannot miss it (§13.8). It is never deleted.
type Obligation struct {
	State           string `json:"state"`
	Decision        string `json:"decision"`
	OpID            string `json:"opId"`
	MappingRevision uint64 `json:"mappingRevision,omitzero"` // the revision of the target's mapping
	PolicyRevision  uint64 `json:"policyRevision,omitzero"`

	// Of the class ByFact:
	Fingerprint string `json:"fingerprint,omitzero"`
	SourceSeq   uint64 `json:"sourceSeq,omitzero"`
	Route       string `json:"route,omitzero"`

	// Of the class BySelf:
	CommitKey          string      `json:"commitKey,omitzero"`
	CommitBaseRevision *uint64     `json:"commitBaseRevision,omitzero"` // 0 creates the record
	CommitValue        CommitValue `json:"commitValue,omitzero"`
	CommitDigest       string      `json:"commitDigest,omitzero"`
}

// CommitValue is the value that a commit writes. If Enc is "b64u" it is in Bytes; if Enc is "ref" it is in the immutable record at Key.
type CommitValue struct {
	Enc   string `json:"enc"`
	Bytes string `json:"bytes,omitzero"`
	Key   string `json:"key,omitzero"`
}

// Open reports whether the entry's state can still change.
func (o Obligation) Open() bool { return o.State == Provisional || o.State == Accepted }

// Pool returns the pool that the work is routed to, or "".
func (o Obligation) Pool() string { return (&Decision{Route: o.Route}).Pool() }

// ObligationKey is the key of the work's obligation. target is a lifecycle UID or [NoTarget].
func (w Work) ObligationKey(target string) string {
	return Join("oblig", target, Token(w.Endpoint), w.tail())
}

// ParseObligationKey is the inverse of [Work.ObligationKey].
func ParseObligationKey(space Space, key string) (w Work, target string, err error) {
	if t := strings.Split(key, "."); len(t) == 7 {
		w, target = Work{space, Name(t[2]), Caller{t[3] + "." + t[4], t[5]}, t[6]}, t[1]
	}
	if !w.Valid() || !wire.ValidEndpoint(w.Endpoint) || target != NoTarget && !ValidUID(target) || w.ObligationKey(target) != key {
		return Work{}, "", errors.New("it is not the key of an obligation")
	}
	return w, target, nil
}

// ParseObligation parses an entry and refuses unknown fields. target is the target token of the entry's key.
func ParseObligation(target string, data []byte) (o Obligation, err error) {
	err = UnmarshalClosed(data, &o)
	fact := o.Fingerprint != "" || o.SourceSeq != 0 || o.Route != ""
	commit := o.CommitKey != "" || o.CommitBaseRevision != nil || o.CommitValue != CommitValue{} || o.CommitDigest != ""
	switch v := o.CommitValue; {
	case err != nil:
	case !slices.Contains([]string{Provisional, Accepted, Rejected, Terminal}, o.State) || !ValidID(o.OpID):
		err = fmt.Errorf("state %.40q or its opId is malformed", o.State)
	case (target == NoTarget) != (o.MappingRevision == 0) || o.MappingRevision == 0 && o.PolicyRevision == 0:
		err = errors.New("its revisions do not fit its key")
	case o.Decision == ByFact && !commit && ValidDigest(o.Fingerprint) && o.SourceSeq != 0 && (o.Route == Effects || wire.ValidCommand(o.Pool())):
	case o.Decision == BySelf && !fact && o.CommitKey != "" && o.CommitBaseRevision != nil && ValidDigest(o.CommitDigest) &&
		(v.Enc == "b64u" && v.Bytes != "" && v.Key == "" || v.Enc == "ref" && v.Key != "" && v.Bytes == ""):
	default:
		err = fmt.Errorf("its fields are not those of the class %.40q", o.Decision)
	}
	return o, err
}
