package cotal

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Message is a received message. From.ID, Kind, Channel, To and ToService come from the subject, which the broker has
// authenticated. All other fields, including From.Name, are set by the sender and not verified.
type Message struct {
	wire.CotalMessage
	Kind       wire.DeliveryKind
	Historical bool // true if the message was sent before the channel was joined

	receiver *receiver // nil for a message of [Conn.History]
	state    *seen
}

// Text joins the parts that are text.
func (m *Message) Text() string {
	var texts []string
	for _, p := range m.Parts {
		if p.Kind == wire.PartText {
			texts = append(texts, p.Text)
		}
	}
	return strings.Join(texts, "\n")
}

// Time returns the sender's timestamp, which is not verified.
func (m *Message) Time() time.Time { return time.UnixMilli(int64(m.TS)) }

// Ack marks the message as handled. Without it, a durable message is redelivered after a minute or on the next connection. Call it for
// every message of [Conn.Messages], because a live message can have a durable copy.
func (m *Message) Ack() error { return m.answer(store.Ack) }

// Nak asks for immediate redelivery of a durable message. A role's task may then go to any holder of the role.
func (m *Message) Nak() error { return m.answer(store.Nak) }

// Keep says that the reader is still busy with the message, so that its minute starts again. A reader that does so until it has finished a
// task loses none if it dies.
func (m *Message) Keep() error {
	r := m.receiver
	if r == nil {
		return nil
	}
	r.mu.Lock()
	state := *m.state
	r.mu.Unlock()
	if state.answer != "" {
		return nil
	}
	return r.send(r.conn.life, answer{state.of, state.receipt, store.InProgress})
}

// Repeats reports whether m is another delivery of a message that the same connection has yielded before. It needs no id.
func (m *Message) Repeats(earlier *Message) bool { return m.state != nil && m.state == earlier.state }

func (m *Message) answer(answer string) error {
	if m.receiver == nil {
		return nil
	}
	return m.receiver.answer(m.state, answer)
}

// open validates a stored message before a reader sees it (§3 to §5). An error is permanent. Like the reference
// implementation, it accepts the owner "local": the broker has authenticated the subject that names it.
func (c *Conn) open(item ep.Stored) (*Message, error) {
	d, err := wire.Boundary{Open: true}.Receive(item.Subject, item.Data)
	if err != nil {
		return nil, discarded(item, err)
	} else if d.Subject.Space != string(c.space) || d.Message.ID == "" && !hasID(item.Data) {
		return nil, discarded(item, errors.New("it has no id, or belongs to another space"))
	}
	m := &Message{CotalMessage: d.Message, Kind: d.Kind}
	if m.Channel, m.To, m.ToService = d.Subject.Channel, "", d.Subject.Role; d.Kind == wire.DeliveryDM {
		m.To = d.Subject.Recipient.Dot()
	}
	return m, nil
}

// hasID tells an empty id, which the reference implementation delivers, from a missing one.
func hasID(message []byte) bool {
	var members map[string]any
	return json.Unmarshal(message, &members) == nil && members["id"] != nil
}

// ErrDiscarded is wrapped by the error that reports an invalid message. Such a message is not delivered to any reader (§4).
var ErrDiscarded = errors.New("a message was discarded")

func discarded(item ep.Stored, why error) error {
	return fmt.Errorf("%w: on %.200q: %.200q", ErrDiscarded, item.Subject, why)
}

// History yields what the space has kept of a channel, or of a pattern of channels, oldest first. since may be the zero time.
// It needs no membership. Yielding an error would end the sequence, so an invalid message is skipped and logged with [slog.Default].
func (c *Conn) History(ctx context.Context, channel string, since time.Time) iter.Seq2[*Message, error] {
	return func(yield func(*Message, error) bool) {
		q := ep.Query{Of: ep.OfChannel, Name: channel}
		if !since.IsZero() {
			q.Since = max(since.UnixMilli(), 0)
		}
		if err := ep.CheckChannel(channel); err != nil {
			yield(nil, err)
			return
		}
		for more := true; more; {
			page, err := c.readMessages(ctx, q)
			if err != nil {
				yield(nil, err)
				return
			}
			for _, item := range page.Items {
				if m, err := c.open(item); err != nil {
					slog.Warn(err.Error())
				} else if m.Historical = true; !yield(m, nil) {
					return
				}
			}
			q.After, more = page.Next, page.Next != 0
		}
	}
}
