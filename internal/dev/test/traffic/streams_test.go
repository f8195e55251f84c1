//go:build integration

package traffic_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

const (
	adminInbox = "_ADMIN"
	// watchConsumer delivers each message that a stream stores to the observer, on watchInbox and the stream's name.
	watchConsumer = "watch"
	watchInbox    = "_WATCH."
	// existingConsumer is a pull consumer without a filter. Every stream has one.
	existingConsumer = "C"
	// newName is the name of the consumers and streams that users create.
	newName = "NEW"
)

// request sends a JetStream request as the client, and returns its error. The observer gets the reply, since the client may have no inbox.
// The other messages that the request causes stay with their receivers.
func (w *world) request(c *client, api, body string) error {
	c.publish(jsAPI+api, adminInbox, body)
	w.settle()
	o := w.observerOf(c.account)
	o.mu.Lock()
	defer o.mu.Unlock()
	i := slices.IndexFunc(o.received, func(m message) bool { return m.via == adminInbox })
	if i < 0 {
		return errNoReply
	}
	var reply struct{ Error *struct{ Description string } }
	err := json.Unmarshal([]byte(o.received[i].data), &reply)
	if o.received = slices.Delete(o.received, i, i+1); reply.Error != nil {
		return errors.New(reply.Error.Description)
	}
	return err
}

var errNoReply = errors.New("no reply")

// administer sends a request as the account's observer. The request must succeed.
func (w *world) administer(account, api, body string) {
	if err := w.request(w.observerOf(account), api, body); err != nil {
		verb, _, _ := strings.Cut(api, ".")
		w.fail(fmt.Errorf("the server refuses a %s: %w", strings.ToLower(verb), err))
	}
}

func (w *world) createStreams() {
	for _, s := range w.streams {
		w.observerOf(s.account).subscribe(watchInbox+s.name, false)
		w.createStream(s)
	}
	if len(w.streams) > 0 {
		w.passTime() // sources and mirrors start after a delay
	}
}

func (w *world) createStream(s storedStream) {
	w.administer(s.account, "STREAM.CREATE."+s.name, toJSON(s.config))
	w.createConsumer(consumer{s.account, s.name, watchConsumer, object{"deliver_subject": watchInbox + s.name, "ack_policy": "none"}})
	for _, c := range w.consumersOf(s) {
		w.createConsumer(c)
	}
}

// consumersOf returns the pull consumers that exist before any user acts.
func (w *world) consumersOf(s storedStream) []consumer {
	list := []consumer{{s.account, s.name, existingConsumer, object{"ack_policy": "explicit", "ack_wait": 3600e9}}}
	for _, c := range w.consumers {
		if c.stream == s.name {
			list = append(list, c)
		}
	}
	return list
}

func (w *world) createConsumer(c consumer) {
	w.administer(c.account, "CONSUMER.DURABLE.CREATE."+c.stream+"."+c.name, consumerRequest(c.stream, with(c.config, object{"durable_name": c.name})))
}

func (w *world) deleteConsumer(s storedStream, name string) {
	w.administer(s.account, "CONSUMER.DELETE."+s.name+"."+name, "")
}

func consumerRequest(stream string, config object) string {
	return toJSON(object{"stream_name": stream, "config": config})
}

// with returns a copy of an object with some keys replaced.
func with(base, changes object) object {
	o := maps.Clone(base)
	maps.Copy(o, changes)
	return o
}

func (w *world) streamsIn(account string) []storedStream {
	return slices.DeleteFunc(slices.Clone(w.streams), func(s storedStream) bool { return s.account != account })
}

// drawn returns what the estate says about a stream.
func (w *world) drawn(s storedStream) stream {
	all := w.estate.account(s.account).Streams
	return all[slices.IndexFunc(all, func(d stream) bool { return d.Name == s.name })]
}

// streamDetails returns the settings and state that the server has for each stream.
func (w *world) streamDetails() map[string]server.StreamDetail {
	details := map[string]server.StreamDetail{}
	if w.err != nil {
		return details
	}
	for _, a := range must.Get(w.hub.Jsz(&server.JSzOptions{Accounts: true, Streams: true, Config: true})).AccountDetails {
		for _, s := range a.Streams {
			details[s.Name] = s
		}
	}
	return details
}

// createAs lets a user create a push consumer on a stream, in the first way that works without a filter, or else with each filter that
// works. After each success it calls created, and then deletes the consumer.
func (w *world) createAs(u *client, s storedStream, filters []string, config object, created func()) {
	try := func(api, name string, more object) bool {
		if w.request(u, api, consumerRequest(s.name, with(config, more))) != nil {
			return false
		}
		created()
		w.deleteConsumer(s, name)
		return true
	}
	declared := func(name string) bool {
		return slices.ContainsFunc(w.consumersOf(s), func(c consumer) bool { return c.name == name })
	}
	for _, name := range slices.DeleteFunc(append([]string{newName}, u.consumers...), declared) {
		named := object{"name": name}
		if try("CONSUMER.CREATE."+s.name+"."+name, name, named) || try("CONSUMER.CREATE."+s.name, name, named) ||
			try("CONSUMER.DURABLE.CREATE."+s.name+"."+name, name, object{"durable_name": name}) {
			return
		}
		for _, filter := range filters {
			try("CONSUMER.CREATE."+s.name+"."+name+"."+filter, name, object{"name": name, "filter_subject": filter})
		}
	}
}
