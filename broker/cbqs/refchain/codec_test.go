package refchain

import (
	"bytes"
	"encoding/hex"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// The bytes are written out from §4 and §5, because the gas vectors pin only lengths.
func TestEncoding(t *testing.T) {
	key, id := "01aa"+strings.Repeat("00", 31), "bb"+strings.Repeat("00", 31)
	o, p, seven := "c1"+strings.Repeat("00", 19), "b2"+strings.Repeat("00", 19), "0000000000000007"
	k, i, list := cbqs.Key{0xaa}, cbqs.ID{0xbb}, "00000001"+"00000002"+"6162"
	for want, in := range map[string]Instruction{
		"0201" + key + list + seven + "01" + id:                          RegisterProvider{k, []string{"ab"}, 7, true, i},
		"020201" + key + "01" + list + "01" + seven + "0100" + "01" + id: UpdateProvider{&k, &[]string{"ab"}, new(uint64(7)), new(false), &i},

		"0203" + seven + p + key:                    CreateStream{7, provider, k},
		"0204" + id + "00" + "01":                   UpdateStream{i, nil, true},
		"0205" + id:                                 CloseStream{i},
		"0206" + o + p + "0000000000000001" + seven: TopUpAccount{owner, provider, cbqs.Amount{Hi: 1, Lo: 7}},
		"0207" + o + p:                              settle,
		"0208" + p + "010000000000000000" + seven:   take(7),
	} {
		same(t, want, hex.EncodeToString(Encode(in)))
		got, err := Decode(Encode(in))
		same(t, nil, err)
		same(t, in, got)
	}
}

func TestMalformedCostsNothing(t *testing.T) {
	with := func(in Instruction, at int, b byte) []byte { return slices.Replace(Encode(in), at, at+1, b) }
	payloads := [][]byte{
		with(bump, 0, 1), with(bump, 0, 3), with(bump, 1, 0), with(bump, 1, 9), // version, tag
		with(bump, 34, 2), with(bump, 35, 2), // option, bool
		with(register, 2, 0), with(register, 35, 0xff), with(register, 39, 0xff), // algorithm, count, length
		Encode(registerAt("wss://" + strings.Repeat("a", 2043))), nil,
	}
	for _, p := range paths() {
		b := Encode(p.in)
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
	rotate := UpdateProvider{SigningKey: &cbqs.Key{}, Endpoints: &[]string{uri}}
	for _, in := range []Instruction{register, rotate, create(1), bump, CloseStream{id(0)}, topUp(rate), settle, take(1)} {
		f.Add(Encode(in), uint8(0), uint16(0))
		f.Add(Encode(in), uint8(1), uint16(20_000))
	}
	f.Fuzz(func(t *testing.T, payload []byte, caller uint8, blocks uint16) {
		in, err := Decode(payload)
		if err == nil && !bytes.Equal(payload, Encode(in)) {
			t.Fatalf("%x is not canonical", payload)
		}
		callers := []cbqs.Address{owner, provider, payer, Registry}
		got := start(t, active, wait(uint64(blocks))).checked(Transaction{callers[int(caller)%len(callers)], payload})
		same(t, err != nil, got.Gas.Cycles == 0)
	})
}
