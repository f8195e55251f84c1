package cbqs_test

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/seeded"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

type u16 = uint16
type u32 = uint32
type u64 = uint64

// sample is a value and its bytes, written out from CIP-39 without using the codec.
type sample struct {
	value any
	bytes []byte
}

func request(body cbqs.RequestBody, fields ...any) sample {
	return sample{&cbqs.Request{RequestID: id(1), SessionID: id(2), Body: body}, lay(2, 3, id(1), id(2), lay(fields...))}
}

func response(body cbqs.ResponseBody, fields ...any) sample {
	return sample{&cbqs.Response{RequestID: id(1), Body: body}, lay(2, 3, id(1), lay(fields...))}
}

func samples() []sample {
	s, sig := snapshot(), cbqs.Signature{0: 1, 63: 2}
	g := grant(func(g *cbqs.Grant) { g.Lanes, g.Groups = cbqs.ScopeOf(8, 7), cbqs.ScopeOf(6) })
	gBytes := lay(2, id(0x11), id(0x5a), u64(2), id(9), 1, g.HolderKey, u16(0xff), 3, u32(2), u64(7), u64(8), 2, u64(6),
		g.NotBeforeMS, g.ExpiresAtMS, u32(10), u64(1000), g.Signature)
	proof := cbqs.Proof{ChainInstanceID: id(3), StreamID: id(4), GrantID: id(5), SessionID: id(6), Challenge: id(7), Signature: sig}
	receipt := cbqs.Receipt{ChainInstanceID: id(3), StreamID: id(4), Provider: address(5), FirstSequence: 6, LastSequence: 7,
		RecordsDigest: id(8), PreviousCheckpoint: id(9), CommittedAtMS: 10, SnapshotHeight: 11, Signature: sig}
	receiptBytes := lay(2, id(3), id(4), address(5), u64(6), u64(7), id(8), id(9), u64(10), u64(11), sig)
	config := cbqs.GroupConfig{GroupID: 3, LaneID: 4, Start: cbqs.At(5), VisibilityTimeoutMS: 6, MaxVisibilityMS: 7, MaxInFlight: 8,
		MaxInFlightPerHolder: 9, MaxAttempts: 10, RecordDeadlineMS: 11}
	configBytes := lay(2, u64(3), u64(4), 2, u64(5), u64(6), u64(7), u32(8), u32(9), u16(10), u64(11))
	settings := cbqs.StreamSettings{RetentionMS: 3, RetainedBytesLimit: 4, MaxMessageBytes: 5, MaxAppendBytesPerSec: 6, MaxDeliveredBytesPerSec: 7}
	settingsBytes := lay(2, u64(3), u64(4), u32(5), u64(6), u64(7))
	header := cbqs.RecordHeader{StreamID: id(4), LaneID: 5}
	return []sample{
		{&s.Provider, lay(2, id(0x11), address(0xb2), 1, s.Provider.SigningKey, u64(500), 1, 1, s.Provider.PreviousSigningKey, u64(100),
			u32(1), u32(21), "wss://cbqs.example/ws", 1, u64(64), u64(1), id(0))},
		{&s.Stream, lay(2, id(0x11), id(0x5a), address(0xc1), u64(7), 1, s.Stream.AdminKey, address(0xb2), u64(2), 1)},
		{s.Account, lay(2, address(0xc1), address(0xb2), u64(0), u64(1e12), u64(1), u64(0), u64(1), u64(0), 0)},
		{g, gBytes}, {&receipt, receiptBytes}, {&config, configBytes}, {&settings, settingsBytes}, {&header, lay(2, id(4), u64(5))},

		{&cbqs.OpenSession{RequestID: id(1), Grant: *g}, lay(2, 1, id(1), gBytes)},
		{&cbqs.CompleteSession{RequestID: id(1), Proof: proof}, lay(2, 2, id(1), 2, id(3), id(4), id(5), id(6), id(7), sig)},
		request(&cbqs.Append{LaneID: 3, Payload: []byte("hi")}, 1, u64(3), u32(2), "hi"),
		request(&cbqs.CreateLane{}, 2),
		request(&cbqs.CloseLane{LaneID: 3}, 3, u64(3)),
		request(&cbqs.ListLanes{AfterLaneID: new(u64(3)), Limit: 4}, 4, 1, u64(3), u32(4)),
		request(&cbqs.CreateGroup{Config: config}, 5, configBytes),
		request(&cbqs.UpdateGroup{Config: config}, 6, configBytes),
		request(&cbqs.DeleteGroup{LaneID: 3, GroupID: 4}, 7, u64(3), u64(4)),
		request(&cbqs.OpenSubscription{SubscriptionID: id(3), Cursor: &cbqs.CursorSource{Lanes: cbqs.AnyScope()}}, 8, id(3), 1, 1, 1),
		request(&cbqs.OpenSubscription{SubscriptionID: id(3), Group: &cbqs.GroupSource{LaneID: 4, GroupID: 5}}, 8, id(3), 2, u64(4), u64(5)),
		request(&cbqs.CloseSubscription{SubscriptionID: id(3)}, 9, id(3)),
		request(&cbqs.Credit{SubscriptionID: id(3), Bytes: 4}, 10, id(3), u32(4)),
		request(&cbqs.Ack{Lease: id(3)}, 11, id(3)),
		request(&cbqs.Nack{Lease: id(3)}, 12, id(3)),
		request(&cbqs.Extend{Lease: id(3), ExtendMS: 4}, 13, id(3), u64(4)),
		request(&cbqs.Reject{Lease: id(3)}, 14, id(3)),
		request(&cbqs.SetStreamSettings{Settings: settings}, 15, settingsBytes),
		request(&cbqs.GetStreamSettings{}, 16),
		request(&cbqs.GetCheckpoint{}, 17, 0),
		request(&cbqs.GetGroup{LaneID: 3, GroupID: 4}, 18, u64(3), u64(4)),
		request(&cbqs.GetCursorProgress{SubscriptionID: id(3)}, 19, id(3)),
		request(&cbqs.GetBacklog{LaneID: 3, GroupID: 4}, 192, u64(3), u64(4)),
		request(&cbqs.ListGivenUp{LaneID: 3, GroupID: 4, From: 5}, 193, u64(3), u64(4), u64(5)),
		request(&cbqs.Redeliver{LaneID: 3, GroupID: 4, Among: cbqs.Run{First: 5, Last: 6}}, 194, u64(3), u64(4), u64(5), u64(6)),
		request(&cbqs.DeferAttempts{SubscriptionID: id(3)}, 195, id(3)),
		request(&cbqs.Hold{Lease: id(3)}, 196, id(3)),
		request(&cbqs.GiveBack{Lease: id(3)}, 197, id(3)),

		{&cbqs.SessionChallenge{RequestID: id(1), SessionID: id(2), Challenge: id(3), ExpiresAtMS: 4}, lay(2, 1, id(1), id(2), id(3), u64(4))},
		{&cbqs.SessionOpened{RequestID: id(1), SessionID: id(2), SnapshotHeight: 3}, lay(2, 2, id(1), id(2), u64(3))},
		{&cbqs.Delivery{SessionID: id(1), SubscriptionID: id(2), Lease: new(id(3)), Header: header, Sequence: 6, Payload: []byte("hi")},
			lay(2, 4, id(1), id(2), 1, id(3), 2, id(4), u64(5), u64(6), u32(2), "hi")},
		{&cbqs.ErrorFrame{Err: cbqs.Error{Code: cbqs.SettingsInvalid, Message: "no", Details: []byte("x")}},
			lay(2, 5, 0, u16(3952), u32(2), "no", u32(1), "x")},
		{&cbqs.DeliveryState{SessionID: id(1), SubscriptionID: id(2), NeededBytes: 3}, lay(2, 6, id(1), id(2), 1, u32(3))},
		response(&cbqs.Appended{Sequence: 3}, 1, u64(3)),
		response(&cbqs.LaneCreated{LaneID: 3}, 2, u64(3)),
		response(&cbqs.Lanes{Lanes: []cbqs.Lane{{StreamID: id(3), LaneID: 4, Status: cbqs.Closed}}}, 3, u32(1), 2, id(3), u64(4), 2, 0),
		response(&cbqs.Settings{Settings: settings, GroupCeilings: cbqs.GroupCeilings{MaxVisibilityMS: 8, MaxAttempts: 9, MaxInFlight: 10}},
			4, settingsBytes, u64(8), u16(9), u32(10)),
		response(&cbqs.Checkpoint{Receipt: receipt}, 5, receiptBytes),
		response(&cbqs.Group{Config: config}, 6, configBytes),
		response(&cbqs.GroupCreated{GroupID: 3}, 7, u64(3)),
		response(&cbqs.OK{}, 8),
		response(&cbqs.CursorProgress{SubscriptionID: id(3), LaneID: 4, ScannedThrough: 5}, 9, id(3), u64(4), u64(5)),
		response(&cbqs.Backlog{Waiting: 3, Uncounted: 4, Leased: 5, Resting: 6, Stalled: cbqs.SettingsInvalid, Cause: "no"},
			192, u64(3), u64(4), u64(5), u64(6), u16(3952), u32(2), "no"),
		response(&cbqs.Backlog{}, 192, make([]byte, 32), u16(0), u32(0)),
		response(&cbqs.GivenUp{Listed: 3, Gone: 4, Unfinished: true, Runs: []cbqs.Run{{First: 5, Last: 6}}},
			193, u64(3), u64(4), 1, u32(1), u64(5), u64(6)),
		response(&cbqs.Redelivered{Records: 3, Last: 4}, 194, u64(3), u64(4)),
	}
}

func encode(v any) ([]byte, error) {
	switch v := v.(type) {
	case cbqs.ClientFrame:
		return cbqs.EncodeClient(v)
	case cbqs.ServerFrame:
		return cbqs.EncodeServer(v)
	}
	return cbqs.Encode(v.(cbqs.Structure))
}

// decode decodes b as the same kind of value as like: a client frame, a server frame or a structure.
func decode(like any, b []byte) (any, error) {
	switch like.(type) {
	case cbqs.ClientFrame:
		return cbqs.DecodeClient(b)
	case cbqs.ServerFrame:
		return cbqs.DecodeServer(b)
	}
	v := reflect.New(reflect.TypeOf(like).Elem()).Interface().(cbqs.Structure)
	return v, cbqs.Decode(b, v)
}

func TestLayout(t *testing.T) {
	for i, s := range samples() {
		name := fmt.Sprintf("sample %d, %T", i, s.value)
		same(t, name, s.bytes, must.Get(encode(s.value)))
		input := slices.Clone(s.bytes)
		got := must.Get(decode(s.value, input))
		clear(input) // the decoded value must not alias the input
		same(t, name, s.value, got)
		for n := range len(s.bytes) {
			_, err := decode(s.value, s.bytes[:n])
			hasCode(t, name+" cut short", cbqs.MalformedFrame, err)
		}
		_, err := decode(s.value, lay(s.bytes, 0))
		hasCode(t, name+" one byte long", cbqs.MalformedFrame, err)
		for _, version := range []int{0, 1, 3, 255} {
			_, err := decode(s.value, lay(version, s.bytes[1:]))
			hasCode(t, name+" in another version", cbqs.UnsupportedVersion, err)
		}
	}
}

// canonical fails the test if b decodes to a value that encodes differently.
func canonical(t testing.TB, like any, b []byte) {
	v, err := decode(like, b)
	if err != nil {
		if code := cbqs.CodeOf(err); !code.Known() || code == cbqs.Internal {
			t.Fatalf("%x: got %v, want a typed error", b, err)
		}
		return
	}
	if f, ok := v.(*cbqs.ErrorFrame); ok && !f.Err.Code.Known() {
		return
	}
	if again, err := encode(v); err != nil || !bytes.Equal(again, b) {
		t.Fatalf("%x is read as %+v, which gives %x, %v", b, v, again, err)
	}
}

func TestOneEncoding(t *testing.T) {
	for _, s := range samples() {
		for i := range s.bytes {
			for _, v := range []byte{0, 1, 2, 3, 4, 255} {
				b := slices.Clone(s.bytes)
				b[i] = v
				canonical(t, s.value, b)
			}
		}
	}
}

func FuzzDecode(f *testing.F) {
	all := samples()
	for i, s := range all {
		f.Add(uint(i), s.bytes)
	}
	f.Fuzz(func(t *testing.T, i uint, b []byte) { canonical(t, all[i%uint(len(all))].value, b) })
}

func TestRoundTrip(t *testing.T) {
	ids := rapid.Map(rapid.Byte(), id)
	seeded.Check(t, func(r *rapid.T) {
		lanes := cbqs.ScopeOf(rapid.SliceOfN(rapid.Uint64(), 1, 9).Draw(r, "lanes")...)
		n, payload := rapid.Uint64().Draw(r, "n"), rapid.SliceOfN(rapid.Byte(), 1, 40).Draw(r, "payload")
		for _, v := range []any{
			&cbqs.OpenSession{Grant: cbqs.Grant{Nonce: ids.Draw(r, "nonce"), Verbs: cbqs.Verbs(n), Lanes: lanes, Groups: cbqs.ScopeOf(n)}},
			&cbqs.Request{Body: &cbqs.OpenSubscription{Cursor: &cbqs.CursorSource{Lanes: lanes, Start: cbqs.At(n)}}},
			&cbqs.Request{Body: &cbqs.Append{LaneID: n, Payload: payload}},
			&cbqs.Delivery{Lease: rapid.Ptr(ids, true).Draw(r, "lease"), Sequence: n, Payload: payload},
			new(rapid.Make[cbqs.Account]().Draw(r, "account")),
			new(rapid.Make[cbqs.StreamSettings]().Draw(r, "settings")),
		} {
			if got := must.Get(decode(v, must.Get(encode(v)))); !reflect.DeepEqual(v, got) {
				r.Fatalf("got %+v, want %+v", got, v)
			}
		}
	})
}

func TestRefusedBytes(t *testing.T) {
	client := func(fields ...any) sample { return sample{&cbqs.Request{}, lay(fields...)} }
	server := func(fields ...any) sample { return sample{&cbqs.Response{}, lay(fields...)} }
	cursor := func(scope ...any) sample { return request(nil, 8, id(3), 1, lay(scope...), 1) }
	payload := func(n int) sample { return request(nil, 1, u64(0), u32(n), make([]byte, n)) }
	set := func(n int) sample {
		ids := make([]u64, n)
		for i := range ids {
			ids[i] = u64(i)
		}
		return cursor(3, u32(n), ids)
	}
	text := func(m, d int) sample {
		return server(2, 5, 0, u16(3901), u32(m), make([]byte, m), u32(d), make([]byte, d))
	}
	cause := func(n int) sample { return response(nil, 192, make([]byte, 32), u16(3999), u32(n), make([]byte, n)) }
	page := func(n int) sample { return response(nil, 3, u32(n), bytes.Repeat(lay(2, id(1), u64(1), 1), n), 0) }
	for name, c := range map[string]struct {
		sample
		want cbqs.Code
	}{
		"client tag 0":           {client(2, 0, id(1)), cbqs.MalformedFrame},
		"client tag 4":           {client(2, 4, id(1)), cbqs.MalformedFrame},
		"server tag 7":           {server(2, 7, id(1)), cbqs.MalformedFrame},
		"method 0":               {request(nil, 0), cbqs.UnknownMethod},
		"method 20 with a body":  {request(nil, 20, "body"), cbqs.UnknownMethod},
		"method 198":             {request(nil, 198), cbqs.UnknownMethod},
		"cause of 2048":          {cause(2048), 0},
		"cause of 2049":          {cause(2049), cbqs.MalformedFrame},
		"response 10":            {response(nil, 10), cbqs.MalformedFrame},
		"state 2":                {server(2, 6, id(1), id(2), 2, u32(3)), cbqs.MalformedFrame},
		"option 2":               {request(nil, 17, 2, id(1)), cbqs.MalformedFrame},
		"source 3":               {request(nil, 8, id(3), 3, u64(1), u64(1)), cbqs.MalformedFrame},
		"inner version":          {request(nil, 15, 1, make([]byte, 36)), cbqs.UnsupportedVersion},
		"set of two":             {set(2), 0},
		"set of none":            {set(0), cbqs.MalformedFrame},
		"set of one":             {set(1), cbqs.MalformedFrame},
		"set not sorted":         {cursor(3, u32(2), u64(2), u64(1)), cbqs.MalformedFrame},
		"set not unique":         {cursor(3, u32(2), u64(1), u64(1)), cbqs.MalformedFrame},
		"set of 4096":            {set(4096), 0},
		"set of 4097":            {set(4097), cbqs.MalformedFrame},
		"page of 1024":           {page(1024), 0},
		"page of 1025":           {page(1025), cbqs.MalformedFrame},
		"error of 2048":          {text(2048, 2048), 0},
		"message of 2049":        {text(2049, 0), cbqs.MalformedFrame},
		"details of 2049":        {text(0, 2049), cbqs.MalformedFrame},
		"code of a later broker": {server(2, 5, 0, u16(3999), u32(0), u32(0)), 0},
		"payload of 1 MiB":       {payload(1 << 20), 0},
		"payload of 1 MiB + 1":   {payload(1<<20 + 1), cbqs.MessageTooLarge},
		"frame of 5 MiB":         {payload(5<<20 - 79), cbqs.MessageTooLarge},
		"frame of 5 MiB + 1":     {payload(5<<20 - 78), cbqs.FrameTooLarge},
		"5 MiB + 1 of a broker":  {server(make([]byte, 5<<20+1)), cbqs.FrameTooLarge},
	} {
		_, err := decode(c.value, c.bytes)
		hasCode(t, name, c.want, err)
	}
}

func TestRefusedValues(t *testing.T) {
	anyScope := cbqs.AnyScope()
	for i, v := range []any{
		&cbqs.Request{}, &cbqs.Request{Body: (*cbqs.Ack)(nil)}, (*cbqs.Request)(nil), &cbqs.Response{}, &cbqs.ErrorFrame{},
		&cbqs.Request{Body: &cbqs.OpenSubscription{}},
		&cbqs.Request{Body: &cbqs.OpenSubscription{Cursor: &cbqs.CursorSource{Lanes: anyScope}, Group: &cbqs.GroupSource{}}},
		&cbqs.Delivery{Payload: make([]byte, cbqs.MaxPayloadBytes+1)},
		&cbqs.Grant{}, &cbqs.Grant{Lanes: anyScope, Groups: cbqs.ScopeOf(1, 2)}, &cbqs.Grant{Lanes: cbqs.Scope{Kind: cbqs.Exact}, Groups: anyScope},
		&cbqs.Grant{Lanes: cbqs.Scope{Kind: cbqs.Any, IDs: []u64{1}}, Groups: anyScope},
		&cbqs.Lane{}, &cbqs.GroupConfig{Start: cbqs.Start{Sequence: 1}},
		&cbqs.Provider{Endpoints: make([]string, 9)}, &cbqs.Provider{Endpoints: []string{strings.Repeat("a", 2049)}},
	} {
		if b, err := encode(v); err == nil {
			t.Errorf("value %d, %T: got %d bytes, want an error", i, v, len(b))
		}
	}
}

func TestClaimedLengthAllocatesNothing(t *testing.T) {
	for _, s := range []sample{request(nil, 1, u64(0), u32(1<<20)), request(nil, 1, u64(0), u32(1<<32-1)), response(nil, 3, u32(1024))} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := decode(s.value, s.bytes)
		runtime.ReadMemStats(&after)
		hasCode(t, "a length without its bytes", cbqs.MalformedFrame, err)
		if n := after.TotalAlloc - before.TotalAlloc; n > 32<<10 {
			t.Errorf("%x: allocated %d bytes", s.bytes, n)
		}
	}
}

func TestRefuse(t *testing.T) {
	same(t, "33 bytes", nil, cbqs.RequestIDOf(make([]byte, 33)))
	same(t, "34 bytes", new(id(7)), cbqs.RequestIDOf(lay(9, 9, id(7))))
	internal := cbqs.Error{Code: cbqs.Internal}
	for err, want := range map[error]cbqs.Error{
		errors.New("/secret/path"):             internal,
		cbqs.Errorf(cbqs.Internal, "/secret"):  internal,
		cbqs.Errorf(3911, "unassigned"):        internal,
		cbqs.LaneClosed:                        {Code: cbqs.LaneClosed},
		fmt.Errorf("open: %w", cbqs.TooOld(9)): {Code: cbqs.CursorTooOld, Message: "the first retained sequence is 9", Details: lay(u64(9))},
	} {
		same(t, err.Error(), want, cbqs.Refuse(nil, err).Err)
	}
	floor, ok := cbqs.TooOld(9).Floor()
	same(t, "floor", []any{u64(9), true}, []any{floor, ok})
	long := cbqs.Refuse(nil, cbqs.Errorf(cbqs.Backpressure, "%s", strings.Repeat("€", 1000)))
	same(t, "a long message ends at a character", 13+2046, len(must.Get(cbqs.EncodeServer(long))))
	same(t, "control characters", `Backpressure (3914): \x1b[2J`, cbqs.Errorf(cbqs.Backpressure, "\x1b[2J").Error())
}
