// Package evidence fetches a stream's receipts and records into a file (fetch.go) and verifies the file offline (check.go, CIP-39 §10). The
// result is valid, invalid or unverifiable, and names who is to blame.
//
// Only the provider's signatures are trusted. The keys come from a snapshot of the chain, never from the file. Memory use does not grow
// with the stream.
package evidence

import (
	"bufio"
	"encoding/hex"
	"errors"
	"fmt"
	"io"

	"github.com/go-json-experiment/json"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// Schema names the format in the first line of an evidence file.
const Schema = "cotalctl/cbqs-evidence/v1"

// maxLineBytes has room for the largest payload in base64.
const maxLineBytes = 2 * cbqs.MaxPayloadBytes

// ErrFormat is wrapped in the error for a file without a valid header line.
var ErrFormat = errors.New("not an evidence file")

// A Receipt has a text form: its canonical bytes in hex.
type Receipt struct{ cbqs.Receipt }

// MarshalText returns the text form.
func (r Receipt) MarshalText() ([]byte, error) {
	data, err := cbqs.Encode(&r.Receipt)
	return hex.AppendEncode(nil, data), err
}

// UnmarshalText reads the text form.
func (r *Receipt) UnmarshalText(text []byte) error {
	data, err := hex.AppendDecode(nil, text)
	if err == nil {
		err = cbqs.Decode(data, &r.Receipt)
	}
	if err != nil {
		return fmt.Errorf("not a receipt: %v", err) // %v, so that callers do not take the decoder's code for a refusal
	}
	return nil
}

// header is the first line of the file. Nothing in it is signed except the receipt in Anchor.
type header struct {
	Schema string   `json:"schema"`
	Stream cbqs.ID  `json:"stream"`
	From   uint64   `json:"from,string"`           // the first sequence that was asked for
	Floor  uint64   `json:"floor,string,omitzero"` // the first retained sequence, as the provider reports it; 0 if the grant may not ask
	Anchor *Receipt `json:"anchor,omitzero"`       // included so that the file alone can prove a fork
}

// line is any line after the header. Exactly one field is set.
type line struct {
	Receipt *Receipt `json:"receipt,omitzero"`
	Record  *record  `json:"record,omitzero"`
	Floor   uint64   `json:"floor,string,omitzero"` // the floor moved during the fetch
	End     bool     `json:"end,omitzero"`
}

type record struct {
	Sequence uint64 `json:"sequence,string"`
	Lane     uint64 `json:"lane,string"`
	Payload  []byte `json:"payload"`
}

func writeLine(w *bufio.Writer, v any) error {
	if err := json.MarshalWrite(w, v); err != nil {
		return err
	}
	return w.WriteByte('\n')
}

func readHeader(r io.Reader) (*bufio.Scanner, header, error) {
	lines := bufio.NewScanner(transform.NewReader(r, unicode.BOMOverride(transform.Nop))) // accept the UTF-16 and BOM that Windows tools write
	lines.Buffer(nil, maxLineBytes)
	lines.Scan()
	var h header
	if err := lines.Err(); err != nil && !errors.Is(err, bufio.ErrTooLong) {
		return nil, h, err
	}
	if json.Unmarshal(lines.Bytes(), &h, json.RejectUnknownMembers(true)) != nil || h.Schema != Schema {
		return nil, h, fmt.Errorf("%w: its first line is not a header of %s", ErrFormat, Schema)
	}
	return lines, h, nil
}

func parseLine(text []byte) (l line, ok bool) {
	if json.Unmarshal(text, &l, json.RejectUnknownMembers(true)) != nil {
		return l, false
	}
	members := 0
	for _, has := range []bool{l.Receipt != nil, l.Record != nil, l.Floor != 0, l.End} {
		if has {
			members++
		}
	}
	return l, members == 1
}

// StreamOf returns the stream that an evidence file names, so that the caller can ask the chain for it.
func StreamOf(r io.Reader) (cbqs.ID, error) {
	_, h, err := readHeader(r)
	return h.Stream, err
}
