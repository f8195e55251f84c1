package matrix

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// consumerSettings are the keys of a consume line that apply gives to the consumer.
var consumerSettings = []string{"ack_wait", "backoff", "max_ack_pending", "max_deliver"}

// readSettings reads those keys, in the server's form.
func (c *policyConsumer) readSettings(m source.Map) {
	c.settings = map[string]any{}
	for _, key := range slice.Filter(consumerSettings, m.Has) {
		switch n := m.Get(key); {
		case c.create:
			n.Reject(key+" is only for a consumer that apply creates", "add create: false, or set it in the program")
		case !c.standing():
			n.Reject("apply cannot set "+key+" in domain "+c.store.domain, "remove it")
		case key == "ack_wait":
			c.settings[key] = delay(n)
		case key == "backoff":
			c.settings[key] = slice.Map(n.OneOrMore(), delay)
		case n.IsInt() && n.Value() == json.Number("0"):
			n.Reject(key+" cannot be 0", "write -1 for no limit")
		default:
			c.settings[key] = n.Int(-1, math.MaxInt32)
		}
	}
	backoff, _ := c.settings["backoff"].([]any)
	if len(backoff) == 0 {
		return
	}
	if m.Has("ack_wait") && c.settings["ack_wait"] != backoff[0] {
		m.Get("ack_wait").Reject("the server replaces ack_wait by the first value of backoff", "remove ack_wait, or begin backoff with it")
	}
	c.settings["ack_wait"] = backoff[0]
	if most, _ := c.settings["max_deliver"].(int64); most > 0 && most < int64(len(backoff)) {
		m.Get("max_deliver").Reject(fmt.Sprintf("max_deliver must be at least %d, the number of values of backoff", len(backoff)), "raise it, or shorten backoff")
	}
}

const keyAfter = "after"

// readAfter reads the consumer at whose position this one begins. Its stream may have left the policy.
func (c *policyConsumer) readAfter(m source.Map) {
	if !m.Has(keyAfter) {
		return
	}
	n := m.Get(keyAfter)
	stream, name, _ := strings.Cut(n.Text(), "/")
	if declared := c.owner.policy.stores[stream]; declared != nil {
		stream = declared.onServer
	}
	isName := func(text string) bool { return subject.IsToken(text) && !strings.ContainsAny(text, `/\{}`) }
	switch {
	case !isName(stream) || !isName(name):
		n.Wrong("a stream and a consumer, such as ORDERS/billing")
	case c.create:
		n.Reject("after is only for a consumer that apply creates", "add create: false, or set the start in the program")
	case !c.standing():
		n.Reject("apply cannot set after in domain "+c.store.domain, "remove it")
	case stream == c.store.onServer && name == c.name:
		n.Reject("a consumer cannot begin after itself", "name the consumer whose work it takes over")
	default:
		c.after = stream + "/" + name
	}
}

func delay(n source.Node) any {
	d := n.Reporting(nil).Duration()
	if d < time.Millisecond {
		n.Wrong(`a duration of 1ms or more, such as "30s"`)
	}
	return int64(d)
}

// addConsumerSettings completes the consumers that apply creates. Of the lines that share one, those with settings must agree.
func (p *policy) addConsumerSettings(in *contract.Contract) {
	first := map[string]*policyConsumer{}
	for _, st := range sorted.Values(p.stores) {
		for _, c := range slice.Filter(st.consumers, func(c *policyConsumer) bool { return len(c.settings) > 0 }) {
			other := cmp.Or(first[c.id()], c)
			first[c.id()] = other
			if !reflect.DeepEqual(other.settings, c.settings) {
				c.at.Reject(fmt.Sprintf("consumer %s of stream %s has other settings in %s", c.name, st.name, lineOf(other.at.Pos(), c.at)),
					"write them in one of the lines")
			}
			stated := sorted.Keys(c.settings)
			if c.settings["ack_wait"] != nil { // a backoff that was set by hand would replace it
				stated = sorted.Set(stated, []string{"backoff"})
			}
			config := in.Consumers[c.id()].Config
			maps.Copy(config, c.settings)
			config["metadata"] = map[string]any{contract.StatedMark: strings.Join(stated, " ")}
		}
		for _, c := range slice.Filter(st.consumers, (*policyConsumer).standing) {
			c.complete(in, cmp.Or(first[c.id()], c).settings)
		}
	}
}

// complete marks where a consumer begins. Unless a line states max_ack_pending, the server chooses it within the limits of the account.
func (c *policyConsumer) complete(in *contract.Contract, settings map[string]any) {
	config := in.Consumers[c.id()].Config
	if settings["max_ack_pending"] == nil {
		delete(config, "max_ack_pending")
	}
	if c.after == "" {
		return
	}
	marks, _ := config["metadata"].(map[string]any)
	switch {
	case in.Resources[c.store.name].Config["retention"] == "workqueue":
		c.at.Reject("a consumer of a work queue begins with the jobs that are left", "remove after")
	case marks[contract.AfterMark] != nil && marks[contract.AfterMark] != c.after:
		c.at.Reject(fmt.Sprintf("consumer %s of stream %s has another after in another line", c.name, c.store.name), "write it in one of the lines")
	case marks == nil:
		config["metadata"] = map[string]any{contract.AfterMark: c.after}
	default:
		marks[contract.AfterMark] = c.after
	}
}

// resetConsumer reads a manage line that names a consumer.
func (pr *policyProfile) resetConsumer(m source.Map, st *policyStore) {
	for _, item := range m.Need("do").OneOrMore() {
		if item.Text() != "reset" {
			item.Reject("do of a consumer must be reset", "write what it may do with the stream in a line without consumer")
		}
	}
	if st == nil {
		return
	}
	for _, name := range m.Get("consumer").OneOrMore() {
		c := &policyConsumer{at: name, owner: pr, store: st}
		if !c.readName(name) {
			continue
		}
		pr.resets = append(pr.resets, c)
		for _, request := range []string{"CONSUMER.INFO.", "CONSUMER.RESET."} {
			tail := request + st.onServer + "." + c.name
			if st.domain == "" {
				pr.grant(m.Node, "api", tail)
			} else {
				pr.grant(m.Node, "publish", "$JS."+st.domain+".API."+tail)
			}
		}
	}
}

// warnUnknownResets warns of a consumer that no line uses, because its name is probably mistyped.
func (pr *policyProfile) warnUnknownResets(in *contract.Contract) {
	word := func(c *policyConsumer) string { return strings.Split(c.name, "__")[0] }
	for _, c := range pr.resets {
		known := slice.Map(c.store.consumers, word)
		if !slices.Contains(known, word(c)) && !in.Resources[c.store.name].Unmanaged {
			pr.warn(phrase{at: c.at, text: c.name}, "no consume line has the consumer %q on stream "+c.store.name,
				cmp.Or(source.Suggest(word(c), known), "a consumer is named after its profile, unless the line says consumer: NAME"))
		}
	}
}
