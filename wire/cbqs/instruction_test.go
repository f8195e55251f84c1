package cbqs_test

import (
	"encoding/hex"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// The expected bytes are written out from §4 and §5, because the gas vectors check only lengths.
func TestInstructionBytes(t *testing.T) {
	key, id := "01aa"+strings.Repeat("00", 31), "bb"+strings.Repeat("00", 31)
	o, p, seven := "c1"+strings.Repeat("00", 19), "b2"+strings.Repeat("00", 19), "0000000000000007"
	k, i, list := cbqs.Key{0xaa}, cbqs.ID{0xbb}, "00000001"+"00000002"+"6162"
	owner, provider := cbqs.Address{0xc1}, cbqs.Address{0xb2}
	for want, in := range map[string]cbqs.Instruction{
		"0201" + key + list + seven + "01" + id:                          &cbqs.RegisterProvider{k, []string{"ab"}, 7, true, i},
		"020201" + key + "01" + list + "01" + seven + "0100" + "01" + id: &cbqs.UpdateProvider{&k, &[]string{"ab"}, new(uint64(7)), new(false), &i},

		"0203" + seven + p + key:                    &cbqs.CreateStream{7, provider, k},
		"0204" + id + "00" + "01":                   &cbqs.UpdateStream{i, nil, true},
		"0205" + id:                                 &cbqs.CloseStream{i},
		"0206" + o + p + "0000000000000001" + seven: &cbqs.TopUpAccount{owner, provider, cbqs.Amount{Hi: 1, Lo: 7}},
		"0207" + o + p:                              &cbqs.SettleAccount{owner, provider},
		"0208" + p + "010000000000000000" + seven:   &cbqs.WithdrawAccount{provider, &cbqs.Amount{Lo: 7}},
	} {
		payload := must.Get(cbqs.EncodeInstruction(in))
		same(t, "bytes", want, hex.EncodeToString(payload))
		same(t, "round trip", in, must.Get(cbqs.DecodeInstruction(payload)))
	}
}
