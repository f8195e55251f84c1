package cbqs_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

func TestSizes(t *testing.T) {
	var file struct {
		Sizes []struct {
			What            string
			Bytes           json.RawMessage
			WithPreviousKey int `json:"with_previous_key"`
		}
	}
	load(t, "frame-sizes.json", &file)
	size := func(v any) int {
		if in, ok := v.(cbqs.Instruction); ok {
			return len(must.Get(cbqs.EncodeInstruction(in)))
		}
		return len(must.Get(encode(v)))
	}
	big := cbqs.Provider{Endpoints: slices.Repeat([]string{strings.Repeat("a", 2048)}, 4)}
	values := map[string][]any{
		"checkpoint receipt":                    {&cbqs.Receipt{}},
		"record header":                         {&cbqs.RecordHeader{}},
		"DeliveryState CreditShort frame":       {&cbqs.DeliveryState{}},
		"ListLanes request frame with a cursor": {&cbqs.Request{Body: &cbqs.ListLanes{AfterLaneID: new(u64)}}},
		"Error frame without message":           {cbqs.Refuse(new(cbqs.ID), cbqs.Internal)},
		"provider record, four URIs of 2048":    {&big},
		"CreateStream":                          {&cbqs.CreateStream{}},
		"UpdateStream with key / without":       {&cbqs.UpdateStream{AdminKey: new(cbqs.Key)}, &cbqs.UpdateStream{}},
		"CloseStream":                           {&cbqs.CloseStream{}},
		"TopUpAccount":                          {&cbqs.TopUpAccount{}},
		"SettleAccount":                         {&cbqs.SettleAccount{}},
		"WithdrawAccount with amount / without": {&cbqs.WithdrawAccount{Amount: new(cbqs.Amount)}, &cbqs.WithdrawAccount{}},
		"RegisterProvider, one URI of 21":       {&cbqs.RegisterProvider{Endpoints: []string{"wss://cbqs.example/ws"}}},
	}
	for _, row := range file.Sizes {
		var got []string
		for _, v := range values[row.What] {
			got = append(got, fmt.Sprint(size(v)))
		}
		delete(values, row.What)
		same(t, row.What, strings.FieldsFunc(string(row.Bytes), func(r rune) bool { return r < '0' || r > '9' }), got)
		if row.WithPreviousKey != 0 {
			big.PreviousSigningKey = new(cbqs.Key)
			same(t, row.What, row.WithPreviousKey, size(&big))
		}
	}
	same(t, "sizes not found", 0, len(values))
	same(t, "the terms of the formula in §13", []int{152, 35, 43}, []int{
		size(&cbqs.Delivery{Lease: new(cbqs.ID)}), size(&cbqs.Response{Body: &cbqs.OK{}}), size(&cbqs.Response{Body: &cbqs.Appended{}}),
	})
}

func TestSigningRegistry(t *testing.T) {
	var file struct {
		Objects []struct{ Object, Domain string }
		Other   map[string]string `json:"other_domains"`
		Sizes   map[string]int    `json:"preimage_bytes_without_domain"`
	}
	load(t, "signing-registry.json", &file)
	g, p, r := grant(), &cbqs.Proof{Challenge: id(1)}, &cbqs.Receipt{LastSequence: 1}
	file.Sizes["StreamGrantV2"] = file.Sizes["StreamGrantV2 Any/Any"]
	preimages := [][]byte{must.Get(g.SigningBytes()), p.SigningBytes(), r.SigningBytes()}
	for i, v := range []cbqs.Structure{g, p, r} {
		o, b := file.Objects[i], must.Get(cbqs.Encode(v))
		same(t, o.Object, file.Sizes[o.Object], len(b)-64)
		same(t, o.Object, lay(o.Domain, b[:len(b)-64]), preimages[i])
	}
	same(t, "grant id", cbqs.Hash(preimages[0]), must.Get(g.ID()))
	same(t, "checkpoint id", cbqs.Hash(preimages[2]), r.ID())

	same(t, "Keccak-256 of nothing", "0xc5d2460186f7233c927e7db2dcc703c0e500b653ca82273b7bfad8045d85a470", cbqs.Hash().String())
	hash := func(name string, fields ...any) cbqs.ID {
		return cbqs.Hash(lay(strings.Fields(file.Other[name])[0], lay(fields...)))
	}
	same(t, "stream id", hash("stream id", id(1), address(2), u64(3)), cbqs.StreamID(id(1), address(2), 3))
	same(t, "record", hash("record digest", 2, id(1), u64(2), cbqs.Hash(lay("hi"))),
		cbqs.RecordDigest(cbqs.RecordHeader{StreamID: id(1), LaneID: 2}, lay("hi")))
	same(t, "records", hash("records digest", u32(2), id(1), id(2)), cbqs.RecordsDigest([]cbqs.ID{id(1), id(2)}))
	same(t, "genesis", hash("checkpoint genesis", id(1), id(2)), cbqs.Genesis(id(1), id(2)))
	same(t, "holder", cbqs.Hash(lay("cbqs/signing-key-id/v2", 1, id(7))), cbqs.Key(id(7)).HolderID())
}

func TestMethods(t *testing.T) {
	var file struct {
		Methods []struct {
			Tag                  uint8
			Name, Verb, Response string
		}
		Verbs map[string]int
	}
	load(t, "methods-v2.json", &file)
	var want []cbqs.Method
	for _, row := range file.Methods {
		m := cbqs.Method{Tag: row.Tag, Name: row.Name, Response: strings.Replace(row.Response, "Ok", "OK", 1)}
		for verb, bit := range file.Verbs {
			if strings.Contains(row.Verb, verb) {
				m.Verbs |= 1 << bit
			}
		}
		want = append(want, m)
	}
	want = append(want, cbqs.Method{Tag: 19, Name: "GetCursorProgress", Verbs: want[7].Verbs, Response: "CursorProgress"})
	same(t, "methods", want, cbqs.Methods())
}

func TestCodesAndPrecedence(t *testing.T) {
	var file struct {
		Codes []struct {
			Code cbqs.Code
			Name string
		}
		Precedence struct{ Order []string } `json:"denial_precedence"`
	}
	load(t, "error-codes-v2.json", &file)
	known := 0
	for n := range 1 << 16 {
		if cbqs.Code(n).Known() {
			known++
		}
	}
	same(t, "codes in the file and known", []int{44, 44}, []int{len(file.Codes), known})
	rank := func(name string) int {
		name = strings.Replace(name, "TooNarrow", "Denied", 1)
		if strings.HasSuffix(name, "NotFound") {
			name = "the not-found codes"
		}
		if i := slices.IndexFunc(file.Precedence.Order, func(row string) bool { return strings.Contains(row, name) }); i >= 0 {
			return i
		}
		return len(file.Precedence.Order)
	}
	for _, a := range file.Codes {
		same(t, "name", fmt.Sprintf("%s (%d)", a.Name, a.Code), a.Code.Error())
		for _, b := range file.Codes {
			want := a.Code
			if rank(b.Name) < rank(a.Name) {
				want = b.Code
			}
			hasCode(t, a.Name+" and "+b.Name, want, cbqs.Answer(nil, a.Code, nil, cbqs.Errorf(b.Code, "second")))
		}
	}
	hasCode(t, "no failure", 0, cbqs.Answer(nil, nil))
}

func TestParams(t *testing.T) {
	var file struct {
		Params []struct {
			Name             string
			Default, Maximum u64
			Minimum          *u64
			Cls              cbqs.Class
		}
	}
	load(t, "params-v2.json", &file)
	var want []cbqs.Param
	for _, row := range file.Params {
		if row.Minimum == nil {
			row.Minimum = &row.Default
		}
		want = append(want, cbqs.Param{Name: row.Name, Class: row.Cls, Default: row.Default, Min: *row.Minimum, Max: row.Maximum})
		writable := row.Cls != cbqs.ClassCodec
		for value, ok := range map[u64]bool{*row.Minimum - 1: false, *row.Minimum: writable, row.Maximum: writable, row.Maximum + 1: false} {
			p, texts := cbqs.DefaultParams(), map[string]string{}
			same(t, fmt.Sprint(row.Name, " = ", value), ok, p.Set(row.Name, value) == nil)
			if !ok {
				value = row.Default
			}
			if err := json.Unmarshal(must.Get(json.Marshal(p)), &texts); err != nil || p.Check() != nil {
				t.Fatal(err, p.Check())
			}
			same(t, row.Name, fmt.Sprint(value), texts[row.Name])
		}
	}
	same(t, "table", want, cbqs.ParamTable())
	p := cbqs.DefaultParams()
	if p.Set("cbqs.stream_rate_per_block", 10_001) == nil || p.Set("cbqs.other", 1) == nil || (cbqs.Params{}).Check() == nil {
		t.Error("got no error for a rate of 10001, an unknown name or zero parameters")
	}
}

func TestEndpoints(t *testing.T) {
	var file struct {
		Accept []string
		Reject []struct {
			URI  string
			Rule int
		}
	}
	load(t, "endpoint-vectors.json", &file)
	same(t, "vectors", 11, len(file.Accept)+len(file.Reject))
	check := func(rule int, uris ...string) {
		err := cbqs.CheckEndpoints(uris, 5)
		if (err == nil) != (rule == 0) || err != nil && !strings.HasPrefix(err.Error(), fmt.Sprint("rule ", rule)) {
			t.Errorf("%.40q: got %v, want rule %d", uris, err, rule)
		}
	}
	check(0, file.Accept...)
	for _, row := range file.Reject {
		check(row.Rule, file.Accept[0], row.URI)
	}
	check(1)
	check(1, append(file.Accept, file.Accept[0])...)
	check(0, "wss://"+strings.Repeat("a", 2042))
	check(2, "wss://"+strings.Repeat("a", 2043))
	check(3, "wss://a\x7f")
	check(3, "wss://a\xff")
}
