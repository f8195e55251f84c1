package store

import (
	"encoding/binary"
	"fmt"
	"strconv"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// version is the first byte of every message.
const version = cbqs.Version

// The encoded sizes that count towards retained_bytes_limit (§12), in addition to the payloads.
const (
	headerBytes  = 41
	receiptBytes = 245
)

// mark is the position just before a record in a CBQS stream. Every message of a Log starts with a mark, and its fields never decrease.
type mark struct {
	Place
	atMS   uint64 // the commit time of the batch
	offset uint64 // the canonical bytes of all earlier records and receipts
}

const markBytes = 1 + 3*8

func (m mark) encode(capacity int) []byte {
	b := append(make([]byte, 0, markBytes+capacity), version)
	for _, n := range []uint64{m.Sequence, m.atMS, m.offset} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return b
}

func decodeMark(m message) (_ mark, rest []byte, ok bool) {
	if len(m.body) < markBytes || m.body[0] != version {
		return mark{}, nil, false
	}
	field := func(i int) uint64 { return binary.BigEndian.Uint64(m.body[1+8*i:]) }
	return mark{Place{field(0), m.stored}, field(1), field(2)}, m.body[markBytes:], true
}

// past returns the mark after a record.
func (m mark) past(payload []byte) mark {
	m.Sequence++
	m.offset += headerBytes + uint64(len(payload))
	return m
}

// run is a series of consecutive records of one lane and one batch. It is stored as the first record's mark, then a list of the payloads.
type run struct {
	mark
	lane     uint64
	payloads [][]byte
}

func (r run) end() uint64 { return r.Sequence + uint64(len(r.payloads)) }

func decodeRun(m message) (run, error) {
	at, rest, marked := decodeMark(m)
	payloads, whole := splitList(rest)
	lane, err := strconv.ParseUint(lastToken(m.subject), 10, 64)
	if !marked || !whole || len(payloads) == 0 || err != nil {
		return run{}, damaged(m)
	}
	return run{at, lane, payloads}, nil
}

// checkpoint ends a batch. Its message contains the mark after the receipt, the JetStream sequence of the previous checkpoint, and the
// encoded receipt.
type checkpoint struct {
	mark
	previous uint64
	receipt  *cbqs.Receipt
}

func (c checkpoint) encode() []byte {
	receipt, _ := cbqs.Encode(c.receipt) // every Receipt has an encoding
	return append(binary.BigEndian.AppendUint64(c.mark.encode(8+receiptBytes), c.previous), receipt...)
}

func decodeCheckpoint(m message) (checkpoint, error) {
	at, rest, marked := decodeMark(m)
	var receipt cbqs.Receipt
	if !marked || len(rest) < 8 || cbqs.Decode(rest[8:], &receipt) != nil || at.Sequence != receipt.LastSequence+1 {
		return checkpoint{}, damaged(m)
	}
	return checkpoint{at, binary.BigEndian.Uint64(rest), &receipt}, nil
}

// appendItem appends an item to a list, prefixed by its length as a u32.
func appendItem(list, item []byte) []byte {
	return append(binary.BigEndian.AppendUint32(list, uint32(len(item))), item...)
}

func splitList(list []byte) (items [][]byte, whole bool) {
	for len(list) >= 4 {
		end := 4 + uint64(binary.BigEndian.Uint32(list))
		if end > uint64(len(list)) {
			break
		}
		items, list = append(items, list[4:end:end]), list[end:]
	}
	return items, len(list) == 0
}

func damaged(m message) error {
	return fmt.Errorf("%w: sequence %d, %q", ErrDamaged, m.stored, m.subject)
}
