package cbqs

import (
	"crypto/ed25519"
	"encoding/binary"
	"hash"

	"golang.org/x/crypto/sha3"
)

// Receipt is a CheckpointReceiptV2 (§10). With it the provider signs one stored batch of records, and the id of the previous receipt.
type Receipt struct {
	ChainInstanceID    ID
	StreamID           ID
	Provider           Address
	FirstSequence      uint64
	LastSequence       uint64
	RecordsDigest      ID
	PreviousCheckpoint ID
	CommittedAtMS      uint64
	SnapshotHeight     uint64
	Signature          Signature
}

func (r *Receipt) code(c *coder) {
	c.version()
	c.id(&r.ChainInstanceID)
	c.id(&r.StreamID)
	c.fixed(r.Provider[:])
	c.u64(&r.FirstSequence)
	c.u64(&r.LastSequence)
	c.id(&r.RecordsDigest)
	c.id(&r.PreviousCheckpoint)
	c.u64(&r.CommittedAtMS)
	c.u64(&r.SnapshotHeight)
	c.fixed(r.Signature[:])
}

// SigningBytes returns the preimage of the receipt's id.
func (r *Receipt) SigningBytes() []byte {
	b, _ := signingBytes(DomainReceipt, r) // every Receipt has an encoding
	return b
}

// ID returns the checkpoint_id, which is also what the provider signs.
func (r *Receipt) ID() ID { return Hash(r.SigningBytes()) }

// Sign sets the signature.
func (r *Receipt) Sign(provider ed25519.PrivateKey) { r.Signature = Sign(provider, r.ID()) }

// Verdict is the result of checking a signature against a provider's keys (§10).
type Verdict string

// The three verdicts.
const (
	Valid        Verdict = "valid"
	Invalid      Verdict = "invalid"
	Unverifiable Verdict = "unverifiable" // the chain no longer has the key of that height
)

// Verify checks one receipt against the key for its snapshot height. A receipt of another provider or chain is Invalid.
func (r *Receipt) Verify(p *Provider) Verdict {
	if r.Provider != p.Provider || r.ChainInstanceID != p.ChainInstanceID {
		return Invalid
	}
	key, ok := p.KeyAt(r.SnapshotHeight)
	switch {
	case !ok:
		return Unverifiable
	case key.Verify(r.ID(), r.Signature):
		return Valid
	}
	return Invalid
}

// Genesis returns the PreviousCheckpoint of a stream's first receipt.
func Genesis(chain, stream ID) ID { return Hash([]byte(DomainGenesis), chain[:], stream[:]) }

// RecordDigest returns the digest of one record. It omits the sequence, which follows from the record's position in its batch.
func RecordDigest(h RecordHeader, payload []byte) ID {
	header, _ := Encode(&h) // every RecordHeader has an encoding
	digest := Hash(payload)
	return Hash([]byte(DomainRecord), header, digest[:])
}

// RecordsDigest returns the digest of a batch from the digests of its records, in the order of their sequences.
func RecordsDigest(records []ID) ID {
	h := batchHash(uint32(len(records)))
	for i := range records {
		h.Write(records[i][:])
	}
	return ID(h.Sum(nil))
}

func batchHash(count uint32) hash.Hash {
	h := sha3.NewLegacyKeccak256()
	h.Write(binary.BigEndian.AppendUint32([]byte(DomainRecordsDigest), count))
	return h
}
