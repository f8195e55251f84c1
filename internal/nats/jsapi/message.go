package jsapi

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
)

// Query selects stored messages: by Seq, the last of LastFor, or the first of NextFor at or after Seq.
type Query struct {
	Seq     uint64 `json:"seq,omitempty"`
	NextFor string `json:"next_by_subj,omitempty"`
	LastFor string `json:"last_by_subj,omitempty"`

	// The following fields limit a direct get that returns several messages.
	Batch    int `json:"batch,omitempty"`
	MaxBytes int `json:"max_bytes,omitempty"`
}

// Message is a stored message. The server vouches for its subject, sequence and time, but the publisher wrote its headers.
type Message struct {
	Subject    string
	Seq        uint64
	Hdrs, Data []byte
	Time       time.Time
}

// Header returns the headers, or none if they are malformed.
func (m Message) Header() nats.Header {
	header, _ := nats.DecodeHeadersMsg(m.Hdrs)
	return header
}

// IsMarker reports whether the message marks a key of a bucket as deleted, purged or expired. It works even if a header is malformed.
func (m Message) IsMarker() bool {
	for line := range strings.Lines(string(m.Hdrs)) {
		if name, _, _ := strings.Cut(line, ":"); strings.EqualFold(name, "KV-Operation") || strings.EqualFold(name, "Nats-Marker-Reason") {
			return true
		}
	}
	return false
}

// Get reads one message from the leader of a stream. If there is none, its Seq is 0.
func (c Client) Get(ctx context.Context, stream string, q Query) (Message, error) {
	var answer struct{ Message Message }
	switch err := c.Call(ctx, "STREAM.MSG.GET."+stream, q, &answer); {
	case CodeOf(err) == CodeNoMessage:
		return Message{}, nil
	case err != nil:
		return Message{}, err
	case answer.Message.Seq == 0:
		return Message{}, errors.New("the answer has no message")
	}
	return answer.Message, nil
}

// Ack is a stream's acknowledgement of a message.
type Ack struct {
	Stream    string
	Seq       uint64
	Duplicate bool
}

// Publish sends m and waits until the named stream (any stream, if the name is "") has acknowledged it. The headers of m may state a condition;
// if it fails, the code of the error is [CodeWrongSequence].
func (c Client) Publish(ctx context.Context, stream string, m *nats.Msg) (ack Ack, err error) {
	data, err := c.Request(ctx, m)
	if err == nil {
		err = Decode(data, &ack)
	}
	if err == nil && (ack.Seq == 0 || stream != "" && ack.Stream != stream) {
		err = unanswered{errors.New("the answer is not this stream's acknowledgement")}
	}
	return ack, err
}
