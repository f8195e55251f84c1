//go:build integration

package change

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// This file publishes the messages of TestChangeFlow, and reads them as the services do.

type flowMessage struct {
	number          int
	stream, subject string
	created         time.Time // of the stream, whose name can be used again
	seq             uint64
	queued          bool         // its stream is a work queue
	mayRepeat       bool         // a forced run has accepted that two workers process it
	processed       map[int]bool // by service
	taken           map[int]bool // by service: it has got the message, and not acknowledged it
	due             map[int]bool // by service, until it catches up: whether the message waits, if its line has gained the subject
	givenUp         bool         // a forced run has announced its deletion, which a server may carry out later
}

// flowDelivery is a message that a service gets, or waits for.
type flowDelivery struct {
	*flowMessage
	service  int
	consumer string // STREAM/NAME
	again    bool   // the service has processed it before; take has the stricter check for a work queue
	retried  bool   // the service has got it before, and not acknowledged it
}

func (s flowService) delivery(m *flowMessage) flowDelivery {
	return flowDelivery{flowMessage: m, service: s.ID, consumer: m.stream + "/" + s.first()}
}

// take records that a service has got a message.
func (w *flowWorld) take(s flowService, raw *nats.Msg) flowDelivery {
	d := s.delivery(w.messages[natstest.Must(strconv.Atoi(string(raw.Data)))(w.target)])
	if d.done() && !d.mayRepeat {
		w.fail("a work queue delivers an acknowledged message without --force", "%d on %s, to %s", d.number, d.subject, d.consumer)
	}
	d.again = d.processed[s.ID] && !d.queued
	d.retried = d.taken[s.ID]
	d.taken[s.ID] = true
	return d
}

// done reports whether a worker of a work queue has acknowledged the message.
func (m *flowMessage) done() bool { return m.queued && len(m.processed) > 0 }

func (d flowDelivery) process() {
	d.processed[d.service] = true
	delete(d.taken, d.service)
}

// named returns a stream of any account. The names of TestChangeFlow are unique.
func (s changeState) named(name string) (changeStream, bool) {
	return changeFind(s, func(one changeStream) bool { return one.name() == name })
}

func (w *flowWorld) declared(state changeState, name string) changeStream {
	s, ok := state.named(name)
	if !ok {
		w.stop("a declared stream is missing", "%s", name)
	}
	return s
}

func (m *flowMessage) in(state changeState) bool {
	s, ok := state.named(m.stream)
	return ok && s.Created.Equal(m.created) && s.holds(m.seq)
}

func (w *flowWorld) stored(state changeState) []*flowMessage {
	return slices.DeleteFunc(slices.Clone(w.messages), func(m *flowMessage) bool { return !m.in(state) })
}

// waiting returns the stored messages of a service's lines that were published since it last caught up, or that are due.
func (w *flowWorld) waiting(s flowService, state changeState) (out []flowDelivery) {
	for _, m := range w.messages {
		due, gained := m.due[s.ID]
		if !gained {
			due = m.number >= w.caughtUp[s.ID]
		}
		if due && s.reads(m.stream, m.subject) && m.in(state) && !m.processed[s.ID] {
			out = append(out, s.delivery(m))
		}
	}
	return out
}

// traffic publishes on the subjects of the policy. Some services keep up, and the others stop with a backlog.
func (w *flowWorld) traffic() {
	w.produce()
	state := w.state()
	for _, s := range w.policy.Services {
		_, started := w.caughtUp[s.ID]
		waiting := w.waiting(s, state)
		if started && w.dice.chance(50) {
			if got := w.work(s); !slices.Equal(flowNumbers(got), flowNumbers(waiting)) {
				w.fail("a running service does not get each new message once", "%s: got %v, want %v", s.Name, flowNumbers(got), flowNumbers(waiting))
			}
			continue
		}
		c := w.connection(s)
		if started && w.dice.chance(15) && len(waiting) > 0 {
			w.note("%s fails to process the messages of %s", s.Name, waiting[0].stream)
			batch := c.pull(waiting[0].stream, s.first())
			for _, raw := range batch {
				w.take(s, raw)
			}
			flowAcknowledge(c, batch, "-NAK")
		} else if started && w.dice.workers && w.dice.chance(60) {
			w.workPartly(s)
		}
		w.note("%s is stopped, and %v wait", s.Name, flowNumbers(w.waiting(s, state)))
		c.hangUp()
	}
}

func (w *flowWorld) produce() {
	state := w.state()
	text := "published:"
	least := 0
	if w.dice.workers {
		least = 4 // so that the subjects of several workers interleave
	}
	for _, declared := range w.policy.Streams {
		s := w.declared(state, declared.Name)
		for range least + w.dice.IntN(6) {
			m := &flowMessage{number: len(w.messages), stream: s.name(), subject: changePick(w.dice.changeDice, declared.Subjects...),
				created: s.Created, processed: map[int]bool{}, taken: map[int]bool{}, due: map[int]bool{}}
			ack := changeDecode[server.JSPubAckResponse](w.target, w.outsider(s.account).ask(changeRequest{m.subject, strconv.Itoa(m.number)})[0])
			if ack.Error != nil || ack.Stream != m.stream {
				w.stop("a stream does not store its subject", "%s, %s: %s", m.stream, m.subject, changeJSON(ack))
			}
			m.seq = ack.Sequence
			m.queued = state.isQueue(m.stream)
			w.messages = append(w.messages, m)
			text += fmt.Sprintf(" %d on %s,", m.number, m.subject)
		}
	}
	w.note("%s", strings.TrimSuffix(text, ","))
	tries := 0
	natstest.Until(w.target, "the consumers have counted the new messages", func() bool {
		tries++
		if tries > flowCountTries {
			w.stop("a consumer does not count new messages", "its num_pending stays too low")
		}
		return w.counted(state, w.state())
	})
}

// flowCountTries ends the wait for a consumer after some seconds in which the server has answered.
const flowCountTries = 150

// counted reports whether every consumer knows of the messages that were stored between two states. A server tells it after the publisher.
func (w *flowWorld) counted(before, after changeState) bool {
	for _, s := range before {
		now, _ := after.named(s.name())
		for _, old := range s.consumers {
			its := func(m *flowMessage) bool { return m.stream == s.name() && changeAdmits(old, m.subject) }
			more := flowCount(w.stored(after), its) - flowCount(w.stored(before), its)
			if c, _ := now.consumer(old.Name); int(c.NumPending) < int(old.NumPending)+more {
				return false
			}
		}
	}
	return true
}

func flowNumbers(deliveries []flowDelivery) (out []int) {
	for _, d := range deliveries {
		out = append(out, d.number)
	}
	slices.Sort(out)
	return out
}

// work starts services, which then process all that they can get.
func (w *flowWorld) work(services ...flowService) (got []flowDelivery) {
	w.bindAll(services)
	state := w.state()
	for _, s := range services {
		from := len(got)
		for _, l := range s.Lines {
			got = append(got, w.drain(s, l.Store, state)...)
		}
		w.caughtUp[s.ID] = len(w.messages)
		for _, m := range w.messages {
			delete(m.due, s.ID)
		}
		if len(got) > from {
			w.note("%s processes %v", s.Name, flowNumbers(got[from:]))
		}
	}
	return got
}

// bindAll begins with the consumers that lose a subject, because a work queue refuses overlapping filters. Real clients would try again.
func (w *flowWorld) bindAll(services []flowService) {
	state := w.state()
	for _, narrowing := range []bool{true, false} {
		for _, s := range services {
			for _, l := range s.Lines {
				if stream := w.declared(state, l.Store); s.narrows(stream) == narrowing {
					w.bind(s, l, stream)
				}
			}
		}
	}
}

func (s flowService) narrows(stream changeStream) bool {
	c, exists := stream.consumer(s.first())
	loses := func(subject string) bool { return changeAdmits(c, subject) && !s.reads(stream.name(), subject) }
	return exists && slices.ContainsFunc(stream.Config.Subjects, loses)
}

// bind creates or updates the consumer of a line, or looks it up if apply provides it.
func (w *flowWorld) bind(s flowService, l changeLine, stream changeStream) {
	request := changeRequest{"$JS.API.CONSUMER.INFO." + l.Store + "." + s.first(), ""}
	if !l.provided() {
		config := changeConsumerConfig(s.first(), strings.Join(l.Filters, ""), changeStyle{Durable: true}, "")
		old, ok := stream.consumer(s.first())
		filtered := ok && (old.Config.FilterSubject != "" || len(old.Config.FilterSubjects) > 0)
		if filtered && config.FilterSubject == "" {
			config.FilterSubject = ">" // after an update to no filter, nats-server 2.15 no longer tells a consumer of new messages
		}
		request.subject = strings.TrimSuffix("$JS.API.CONSUMER.CREATE."+l.Store+"."+s.first()+"."+config.FilterSubject, ".")
		request.body = string(changeJSON(server.CreateConsumerRequest{Stream: l.Store, Config: config}))
	}
	answer := w.connection(s).ask(request)[0]
	if answer == nil {
		w.stop("a service cannot start: it lacks a permission", "%s: %s", s.Name, request.subject)
	}
	if err := changeDecode[server.ApiResponse](w.target, answer).Error; err != nil {
		w.stop("a service cannot start: "+err.Description, "%s: %s", s.Name, request.subject)
	}
}

func (w *flowWorld) drain(s flowService, stream string, state changeState) (got []flowDelivery) {
	c := w.connection(s)
	expected := func(d flowDelivery) bool {
		return d.stream == stream && !d.done() && !w.inProgress(d) && (d.ahead(state) || d.taken[s.ID])
	}
	for {
		var wait time.Duration
		if slices.ContainsFunc(w.waiting(s, state), expected) {
			wait = time.Second
		}
		batch := c.pullWithin(stream, s.first(), wait)
		if len(batch) == 0 {
			return got
		}
		for _, raw := range batch {
			d := w.take(s, raw)
			d.process()
			got = append(got, d)
		}
		flowAcknowledge(c, batch, "+ACK")
	}
}

func flowAcknowledge(c *changeConn, batch []*nats.Msg, verdict string) {
	var requests []changeRequest
	for _, m := range batch {
		requests = append(requests, changeRequest{m.Reply, verdict})
	}
	if slices.Contains(c.ask(requests...), nil) {
		c.t.Fatal("the server refuses an acknowledgement")
	}
}

// dropUnwanted deletes the messages for which no consumer waits, from the streams that have changed to interest retention. The server
// deletes some of them only later, which would count against another change.
func (w *flowWorld) dropUnwanted(before changeState) {
	state := w.state()
	for _, m := range w.stored(state) {
		old, _ := before.named(m.stream)
		s, _ := state.named(m.stream)
		wants := func(c *server.ConsumerInfo) bool {
			return changeAdmits(c, m.subject) && m.seq > c.AckFloor.Stream && int(c.NumPending)+c.NumAckPending > 0
		}
		if s.Config.Retention == server.InterestPolicy && old.Config.Retention == server.LimitsPolicy && !slices.ContainsFunc(s.consumers, wants) {
			w.counts["unwanted messages that the test deleted ahead of the server"]++
			w.outsider(s.account).ask(changeRequest{"$JS.API.STREAM.MSG.DELETE." + m.stream, fmt.Sprintf(`{"seq":%d,"no_erase":true}`, m.seq)})
		}
	}
}

// awaitExpiry returns when the streams with the lowest max_age are empty.
func (w *flowWorld) awaitExpiry() {
	natstest.Until(w.target, "the messages expire", func() bool {
		return !slices.ContainsFunc(w.state(), func(s changeStream) bool { return s.Config.MaxAge == flowShortAge && s.State.Msgs > 0 })
	})
}
