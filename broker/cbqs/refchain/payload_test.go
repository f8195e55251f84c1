package refchain

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

func TestMalformedCostsNothing(t *testing.T) {
	with := func(in cbqs.Instruction, at int, b byte) []byte { return slices.Replace(encoded(in), at, at+1, b) }
	payloads := [][]byte{
		with(bump, 0, 1), with(bump, 0, 3), with(bump, 1, 0), with(bump, 1, 9), // wrong version or tag
		with(bump, 34, 2), with(bump, 35, 2), // invalid option or bool byte
		with(register, 2, 0), with(register, 35, 0xff), with(register, 39, 0xff), // wrong algorithm, count or length
		slices.Replace(encoded(registerAt(strings.Repeat("a", 2048))), 42, 43, 1, 'a'), nil,
	}
	eight := encoded(registerAt(slices.Repeat([]string{"a"}, 8)...))
	payloads = append(payloads, slices.Replace(eight, 38, 39, 9, 0, 0, 0, 1, 'a')) // nine endpoints
	for _, p := range paths() {
		b := encoded(p.in)
		payloads = append(payloads, b[:len(b)-1], append(b, 0))
	}
	r := start(t, active)
	for _, payload := range payloads {
		got := r.checked(Transaction{owner, payload})
		if !errors.Is(got.Err, ErrMalformed) {
			t.Fatalf("%.80x: got %v", payload, got.Err)
		}
		same(t, Gas{}, got.Gas)
	}
	r.expect(owner, bump, nil)
}

func FuzzInstruction(f *testing.F) {
	rotate := &cbqs.UpdateProvider{SigningKey: &cbqs.Key{}, Endpoints: &[]string{uri}}
	for _, in := range []cbqs.Instruction{register, rotate, create(1), bump, &cbqs.CloseStream{StreamID: id(0)}, topUp(rate), settle, take(1)} {
		f.Add(encoded(in), uint8(0), uint16(0))
		f.Add(encoded(in), uint8(1), uint16(20_000))
	}
	f.Fuzz(func(t *testing.T, payload []byte, caller uint8, blocks uint16) {
		in, err := cbqs.DecodeInstruction(payload)
		if err == nil && !bytes.Equal(payload, encoded(in)) {
			t.Fatalf("%x is not canonical", payload)
		}
		callers := []cbqs.Address{owner, provider, payer, Registry}
		got := start(t, active, wait(uint64(blocks))).checked(Transaction{callers[int(caller)%len(callers)], payload})
		same(t, err != nil, got.Gas.Cycles == 0)
	})
}
