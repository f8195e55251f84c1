//go:build integration

package change

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// This file reads what the server stores.

type contractMessage struct {
	stream, subject string
	seq             uint64
}

// contractAck says that a message was acknowledged to a consumer. One that is made again under its name has another time.
type contractAck struct {
	contractMessage
	consumer string
	created  int64
}

type contractState struct {
	streams   map[string]server.StreamDetail
	consumers map[string]*server.ConsumerInfo // by STREAM/NAME
	messages  map[string][]contractMessage    // by stream, the oldest first
}

func (s contractState) holds(m contractMessage) bool { return slices.Contains(s.messages[m.stream], m) }

func contractExpiresAtOnce(s server.StreamDetail) bool {
	return s.Config.MaxAge > 0 && s.Config.MaxAge < time.Second
}

func (w *contractWorld) readState() contractState {
	state := contractState{map[string]server.StreamDetail{}, map[string]*server.ConsumerInfo{}, map[string][]contractMessage{}}
	all := natstest.Must(w.server.Jsz(&server.JSzOptions{Accounts: true, Streams: true, Consumer: true, Config: true}))(w)
	for _, account := range all.AccountDetails {
		for _, s := range account.Streams {
			state.streams[s.Name] = s
			state.messages[s.Name] = w.readMessages(s)
			for _, c := range s.Consumer {
				state.consumers[s.Name+"/"+c.Name] = c
			}
		}
	}
	return state
}

func (w *contractWorld) readMessages(s server.StreamDetail) (messages []contractMessage) {
	for seq := max(1, s.State.FirstSeq); seq <= s.State.LastSeq; seq++ {
		m, err := w.admin.GetMsg(s.Name, seq)
		if errors.Is(err, nats.ErrStreamNotFound) {
			m, err = w.authority.GetMsg(s.Name, seq)
		}
		if !errors.Is(err, nats.ErrMsgNotFound) {
			natstest.OK(w, err)
			messages = append(messages, contractMessage{s.Name, m.Subject, seq})
		}
	}
	return messages
}

// state waits until the server has removed the messages that the settings of their stream do not keep.
func (w *contractWorld) state() (state contractState) {
	natstest.Await(w, func() string {
		state = w.readState()
		var left []contractMessage
		for name, s := range state.streams {
			if len(state.messages[name]) != int(s.State.Msgs) {
				return name + " is still removing messages"
			}
			left = append(left, slice.Filter(state.messages[name], func(m contractMessage) bool { return !w.keeps(s, m) })...)
		}
		if len(left) == 0 {
			return ""
		}
		w.purgeUnwanted(state, left)
		return fmt.Sprint("the server still has ", left)
	})
	return state
}

// purgeUnwanted does at once what a server does up to minutes after a change to interest retention.
func (w *contractWorld) purgeUnwanted(state contractState, messages []contractMessage) {
	for _, m := range messages {
		config := state.streams[m.stream].Config
		if config.Retention == server.InterestPolicy && !config.DenyPurge {
			natstest.OK(w, w.admin.PurgeStream(m.stream, &nats.StreamPurgeRequest{Subject: m.subject, Sequence: m.seq + 1}))
		}
	}
}

func (w *contractWorld) keeps(s server.StreamDetail, m contractMessage) bool {
	switch {
	case contractExpiresAtOnce(s):
		return false
	case s.Config.Retention == server.InterestPolicy:
		return slices.ContainsFunc(s.Consumer, func(c *server.ConsumerInfo) bool { return w.awaits(c, m) })
	case s.Config.Retention == server.WorkQueuePolicy:
		return !w.processed[m]
	}
	return true
}

func (w *contractWorld) awaits(c *server.ConsumerInfo, m contractMessage) bool {
	ahead := m.seq > c.AckFloor.Stream && m.seq >= c.Config.OptStartSeq
	return ahead && changeAdmits(c, m.subject) && !w.acked[contractAck{m, c.Name, c.Created.UnixNano()}]
}

// backlog returns the messages that a consumer has yet to deliver. The readers check this whenever they pull.
func (w *contractWorld) backlog(state contractState, consumer string) []contractMessage {
	c := state.consumers[consumer]
	if c == nil {
		return nil
	}
	return slice.Filter(state.messages[c.Stream], func(m contractMessage) bool { return w.awaits(c, m) })
}

// facts returns what a refused run must leave as it is: streams, messages, consumers, accounts and the record of the contract.
func (w *contractWorld) facts(state contractState) map[string]string {
	facts := map[string]string{}
	for name, s := range state.streams {
		facts["stream "+name] = fmt.Sprint(rig.AsJSON(w, s.Config), s.Created, state.messages[name])
	}
	for name, c := range state.consumers {
		facts["consumer "+name] = fmt.Sprint(rig.AsJSON(w, c.Config), c.Created, w.backlog(state, name))
	}
	for _, pattern := range []string{"resolver/*.jwt", "spaces/*/*.jwt", "spaces/*/*.json", "spaces/*/*.yaml"} {
		for _, file := range w.glob(w.path(pattern)) {
			facts["file "+strings.TrimPrefix(file, w.home)] = w.read(file)
		}
	}
	return facts
}
