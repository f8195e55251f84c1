//go:build integration

package change

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/spaces"
)

// This file draws the changes that end a history: after them a message has several readers, requests fail, or durables expire.

const (
	contractDave     = "dddddddddddddddddddddddddd"
	contractForCarol = "cotal." + contractSpace + ".inst.local.carol.local.dave"
)

// end needs a DM that keeps the messages with which it tries the readers.
func (w *contractWorld) end() {
	dm := w.state().streams[w.applied.stream("DM")]
	limited := dm.Config.MaxMsgs > 0 || dm.Config.MaxBytes > 0 || dm.Config.DiscardNewPer || contractExpiresAtOnce(dm)
	switch {
	case limited:
	case dm.Config.Retention == server.InterestPolicy:
		w.expireDurables()
	default:
		changePick(w.dice, w.widenFilter, w.copyStream, w.expireDurables, w.expireWithMessages, w.turnAway)()
	}
}

// expireWithMessages first makes DM keep a message only for its durables.
func (w *contractWorld) expireWithMessages() {
	next := w.applied.with(contractPart{"store", "DM", "retention"}, "interest")
	if w.change(next, w.state()) != nil {
		w.send(w.state())
		w.expireDurables()
	}
}

// turnAway sets a limit of DM that deletes nothing, and then makes the request that the limit may refuse.
func (w *contractWorld) turnAway() {
	state := w.state()
	stream := w.applied.stream("DM")
	key := "max_consumers"
	words := "no room for another consumer"
	used := state.streams[stream].State.Consumers
	request := func() error {
		_, err := w.admin.AddConsumer(stream, &nats.ConsumerConfig{Durable: "further", AckPolicy: nats.AckExplicitPolicy})
		return err
	}
	if w.dice.chance(30) {
		key = "max_msg_size"
		words = "refuses messages above"
		used = 200
		request = func() error {
			_, err := w.admin.Publish(contractForCarol, make([]byte, used+1))
			return err
		}
	}
	plan := w.change(w.applied.with(contractPart{"store", "DM", key}, strconv.Itoa(used-1+w.dice.IntN(3))), state)
	if plan == nil {
		return
	}
	err := request()
	if err == nil {
		w.counts["requests within "+key]++
		return
	}
	w.counts["requests refused by "+key]++
	if !slices.ContainsFunc(plan.Items, func(i contractItem) bool { return i.Name == stream && strings.Contains(i.Text, words) }) {
		w.fail("a request that "+key+" refuses is not named", "%v", err)
	}
}

func (v contractVersion) with(part contractPart, value string) contractVersion {
	next := maps.Clone(v)
	next[part] = value
	return next
}

// widenFilter lets the durable of a new agent deliver the messages of others.
func (w *contractWorld) widenFilter() {
	filter := changePick(w.dice, `"{P}.inst.{owner}.>"`, `"{P}.inst.{owner}.*.>"`)
	plan := w.change(w.applied.with(contractPart{"setting", "dmD", "filter"}, filter), w.state())
	if plan == nil || !w.provisionDave(*plan) {
		return
	}
	mediator := maps.Clone(contractUsers["mediator"].Params)
	mediator["callers"] = []map[string]any{{"owner": "local", "actor": "dave", "uid": contractDave, "messages": true}}
	durable := contractDurable{store: "DM", id: "dmD", name: "dm_local-dave-" + contractDave}
	for _, user := range []spaces.User{
		{Profile: "agent", Params: map[string]any{"owner": "local", "actor": "dave", "uid": contractDave}},
		{Profile: "read-mediator", Params: mediator},
	} {
		name := user.Profile + " of dave"
		w.logins[name] = w.mint(user)
		if !w.mayRead(name, durable) {
			continue
		}
		w.pullForCarol(w.conn(name), w.applied.consumer(durable))
		w.checkGain(*plan, user.Profile, "a wider filter", func(i contractItem) bool {
			return i.Mark == "+" && i.Name == user.Profile && strings.Contains(i.Text, "it delivers")
		})
	}
}

// provisionDave reports whether a new agent gets its durables. Only an invariant that the plan names may prevent that.
func (w *contractWorld) provisionDave(plan contractResult) bool {
	code, _, stderr := w.command(append([]string{"provision", "principal", "--space", contractSpace,
		"--set", "owner=local", "--set", "actor=dave", "--set", "uid=" + contractDave}, w.flags...)...)
	if code != 0 && !plan.namesInvariantOf(stderr) {
		w.fail("a new agent is refused for a reason that the plan does not name", "%s", stderr)
	}
	return code == 0
}

// pullForCarol proves that a client gets a message for carol from a consumer.
func (w *contractWorld) pullForCarol(nc *nats.Conn, consumer string) {
	stored := natstest.Must(w.admin.Publish(contractForCarol, nil))(w)
	w.pull(nc, consumer, contractMessage{stored.Stream, contractForCarol, stored.Sequence}, "+ACK")
}

// copyStream adds a stream that copies DM, and a row that reads the copy.
func (w *contractWorld) copyStream() {
	natstest.Must(w.admin.Publish(contractForCarol, nil))(w)
	next := w.applied.with(contractHasCopy, "added")
	next[contractPart{kind: "addition", id: changePick(w.dice, "COPY-READ", "COPY-API")}] = "added"
	plan := w.change(next, w.state())
	if plan == nil || w.logins["operator"].credential == nil {
		return
	}
	stream := next.stream("COPY")
	natstest.Until(w, "COPY has the message for carol", func() bool {
		_, err := w.admin.GetLastMsg(stream, contractForCarol)
		return err == nil
	})
	operator := natstest.Must(w.conn("operator").JetStream(nats.MaxWait(rig.Patience)))(w)
	natstest.Must(operator.GetLastMsg(stream, contractForCarol))(w)
	w.checkGain(*plan, "operator", "a copy", func(i contractItem) bool {
		return i.Name == stream && slices.Contains(strings.Split(i.Reaches, ","), "operator")
	})
}

func (w *contractWorld) checkGain(plan contractResult, profile, cause string, names func(contractItem) bool) {
	w.counts["readers who gain by "+cause]++
	if !slices.ContainsFunc(plan.Items, names) {
		w.fail("a reader who gains by "+cause+" is not named", "%s", profile)
	}
}

// expireDurables has the server delete the agents' durables on DM. It would wait for ack_wait first if a message is unacknowledged.
func (w *contractWorld) expireDurables() {
	before := w.state()
	next := w.applied.with(contractPart{"setting", "dmD", "inactive_threshold"}, "100ms")
	next[contractPart{"setting", "dmD", "ack_wait"}] = "100ms"
	plan := w.apply(next, before)
	if plan == nil {
		return
	}
	w.provisionAgents()
	var after contractState
	natstest.Until(w, "the idle durables are gone", func() bool {
		after = w.readState()
		return !slices.ContainsFunc(contractDurables, func(d contractDurable) bool {
			c := after.consumers[next.consumer(d)]
			return c != nil && c.Config.InactiveThreshold > 0
		})
	})
	after = w.state()
	lost := slice.Filter(sorted.Keys(before.consumers), func(name string) bool {
		c := before.consumers[name]
		used := slices.ContainsFunc(before.messages[c.Stream], func(m contractMessage) bool { return changeAdmits(c, m.subject) })
		return used && after.consumers[name] == nil
	})
	for _, name := range lost {
		w.counts["used durables expired"]++
		if !slices.ContainsFunc(plan.harms(), func(i contractItem) bool { return i.Name == name }) {
			w.fail("a used durable expires without consent", "%s", name)
		}
		gone := slice.Filter(w.backlog(before, name), func(m contractMessage) bool { return !after.holds(m) })
		w.counts["messages deleted with an expired durable"] += len(gone)
		counted := func(i contractItem) bool { return i.Name == name && strings.Contains(i.Measured, "waiting message") }
		if len(gone) > 0 && !slices.ContainsFunc(plan.harms(), counted) {
			w.fail("the messages that go with an expired durable are not named", "%s: %v", name, gone)
		}
	}
	w.countChange(*plan, len(lost) > 0)
}
