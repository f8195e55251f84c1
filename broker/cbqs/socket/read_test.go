package socket

import (
	"bytes"
	"testing"

	"github.com/coder/websocket"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

var openID, otherID = cbqs.ID{1}, cbqs.ID{2}

func encoded(t testing.TB, f cbqs.ClientFrame) []byte {
	t.Helper()
	data, err := cbqs.EncodeClient(f)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// checkReceive checks that receive and decode, which may keep only the head of a message, agree with DecodeClient on the whole message.
func checkReceive(t *testing.T, data []byte) {
	t.Helper()
	c := &conn{bySession: map[cbqs.ID]*session{openID: {}}}
	m, err := c.receive(websocket.MessageBinary, bytes.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}
	whole, want := cbqs.DecodeClient(data)
	if request, ok := whole.(*cbqs.Request); ok && request.SessionID != openID && len(data) > headBytes {
		want = cbqs.SessionNotOpen
	}
	frame, got := m.decode()
	if cbqs.CodeOf(got) != cbqs.CodeOf(want) {
		t.Fatalf("%d bytes: got %v, want %v", len(data), got, want)
	}
	if got == nil && !bytes.Equal(encoded(t, frame), data) {
		t.Errorf("%d bytes: the frame differs from the message", len(data))
	}
	limit := headBytes
	if request, payload := appendHead(data); request != nil && request.SessionID == openID && payload <= cbqs.MaxPayloadBytes {
		limit = max(limit, appendBytes+int(payload))
	}
	if len(m.kept) > limit {
		t.Errorf("%d bytes: %d are kept, want at most %d", len(data), len(m.kept), limit)
	}
}

// announcing returns an Append whose length field may differ from the real size of its payload.
func announcing(t testing.TB, session cbqs.ID, announced, payload int) []byte {
	data := encoded(t, &cbqs.Request{SessionID: session, Body: &cbqs.Append{}})
	data = append(data[:len(data)-4], byte(announced>>24), byte(announced>>16), byte(announced>>8), byte(announced))
	return append(data, make([]byte, payload)...)
}

func TestLargeMessagesGetTheCodecsAnswer(t *testing.T) {
	for _, session := range []cbqs.ID{openID, otherID} {
		for _, announced := range []int{0, headBytes - appendBytes, headBytes, cbqs.MaxPayloadBytes, cbqs.MaxPayloadBytes + 1} {
			for _, payload := range []int{max(announced-1, 0), announced, announced + 1} {
				checkReceive(t, announcing(t, session, announced, payload))
			}
		}
	}
	for _, size := range []int{cbqs.MaxFrameBytes, cbqs.MaxFrameBytes + 1} {
		checkReceive(t, announcing(t, openID, size-appendBytes, size-appendBytes))
	}
}

func TestTheHeadHoldsTheLargestFrames(t *testing.T) {
	lanes := cbqs.Scope{Kind: cbqs.Set}
	for id := range cbqs.DefaultParams().MaxLaneIDsPerGrant {
		lanes.IDs = append(lanes.IDs, id)
	}
	for _, f := range []cbqs.ClientFrame{
		&cbqs.OpenSession{Grant: cbqs.Grant{Lanes: lanes, Groups: cbqs.Scope{Kind: cbqs.Exact, IDs: []uint64{1}}}},
		&cbqs.Request{SessionID: openID, Body: &cbqs.OpenSubscription{Cursor: &cbqs.CursorSource{Lanes: lanes, Start: cbqs.At(1)}}},
	} {
		data := encoded(t, f)
		checkReceive(t, data)
		checkReceive(t, append(data, make([]byte, headBytes)...))
	}
}

func FuzzReceive(f *testing.F) {
	f.Add(announcing(f, openID, 50000, 0), uint16(50000))
	f.Add(announcing(f, otherID, 50000, 0), uint16(50000))
	f.Add(encoded(f, &cbqs.Request{SessionID: openID, Body: &cbqs.CreateLane{}}), uint16(headBytes))
	f.Add(encoded(f, &cbqs.CompleteSession{}), uint16(0))
	f.Fuzz(func(t *testing.T, start []byte, zeros uint16) {
		checkReceive(t, append(bytes.Clone(start), make([]byte, zeros)...))
	})
}
