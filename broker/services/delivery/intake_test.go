package delivery

import (
	"testing"

	"github.com/nats-io/nats.go"
)

// TestSourceSeq checks that the sequence of a copy counts only if the sender cannot have written it.
func TestSourceSeq(t *testing.T) {
	const key, noted, claimed = "Nats-Stream-Source", "CHAT_main 7 > >", "CHAT_main 99 > >"
	for _, c := range []struct {
		name   string
		header nats.Header
		want   uint64 // 0 if the sequence does not count
	}{
		{"only the broker's header", nats.Header{key: {noted}}, 7},
		{"beside a message id", nats.Header{nats.MsgIdHdr: {"1"}, key: {noted}}, 7},
		{"no header", nil, 0},
		{"the sender's value before the broker's", nats.Header{key: {claimed, noted}}, 0},
		{"the key in another name", nats.Header{"A-" + key: {claimed}, key: {noted}}, 0},
		{"the key in another value", nats.Header{"A-Note": {key + ": " + claimed}, key: {noted}}, 0},
		{"a status", nats.Header{"Status": {"100"}, key: {noted}}, 0},
		{"no sequence", nats.Header{key: {"CHAT_main"}}, 0},
		{"not a number", nats.Header{key: {"CHAT_main seven"}}, 0},
	} {
		seq, known := sourceSeq(&nats.Msg{Subject: "copy", Header: c.header, Data: []byte("{}")})
		if seq != c.want || known != (c.want != 0) {
			t.Errorf("%s: got %d, %t, want %d", c.name, seq, known, c.want)
		}
	}
}
