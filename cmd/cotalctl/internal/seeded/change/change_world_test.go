//go:build integration

package change

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
)

// This file plays the steps of a history that are not runs of apply.

// changeWorld is a target with its server and clients, and what the test knows about them.
type changeWorld struct {
	target    *changeTarget
	outsiders []*changeConn // one for each account of the server; the test observes through them, and the stranger acts through them
	logins    []*changeLogin
	made      map[string]changeMade // the streams and consumers that clients and the stranger made, by id
	givenUp   map[string]uint64     // by stream, the last message whose loss a forced run has accepted
	foreign   []changeStranger      // the steps in which the stranger made something
	serial    int                   // makes names and messages unique

	inForce   changePolicy // the policy of the last run that exited with 0
	attempted changePolicy // the policy of the last run
	written   string       // its text
	settled   bool         // no run has changed anything since that exit 0
	forced    bool         // a run has had --force since that exit 0

	granted []changeProfile // those in force, and those of the runs that have changed something since

	extra *changeDice // see newDice
	basic bool        // the history has no extras

	skipPlan bool // saves time while another kind of failure is shrunk

	steps    []changeStep
	log      []string
	failures []changeFailure
	counts   map[string]int
}

type changeMade struct {
	stranger bool
	style    changeStyle
	lent     bool // it has a name or an inbox that a policy gave its clients, and the server does not say who created it
	asClient bool // a client could have sent the same request at the same time, so nothing tells it from a client's
}

type changeFailure struct {
	kind  string
	steps []changeStep // the history up to the failure
	log   string
}

// changeStopped is the value with which a history panics to end after a failure that it has recorded.
type changeStopped struct{}

// changePlay runs a history on a new target. The function play calls do for each step.
func changePlay(t testing.TB, target string, counts map[string]int, play func(*changeWorld)) (failures []changeFailure) {
	scope := newChangeScope(t)
	defer scope.close()
	w := &changeWorld{made: map[string]changeMade{}, givenUp: map[string]uint64{}, counts: counts}
	defer func() {
		switch reason := recover().(type) {
		case nil, changeStopped:
		case changeAbort:
			w.fail("the history cannot go on", "%s", reason)
		default:
			panic(reason)
		}
		failures = w.failures
	}()
	w.target = newChangeTarget(scope, target)
	w.connectOutsiders()
	play(w)
	return nil
}

func (w *changeWorld) do(s changeStep) {
	w.steps = append(w.steps, s)
	switch {
	case s.Apply != nil:
		w.apply(*s.Apply)
	case w.target.server == nil:
	case s.Open != nil:
		w.open(*s.Open)
	case s.Mint != nil:
		w.mint(*s.Mint)
	case s.Stranger != nil:
		w.stranger(*s.Stranger)
	case s.Publish:
		w.publish()
	}
}

func (w *changeWorld) note(format string, args ...any) {
	w.log = append(w.log, fmt.Sprintf(format, args...))
}

// fail records the first failure of each kind. The history goes on, so that a frequent fault does not hide the others.
func (w *changeWorld) fail(kind, format string, args ...any) {
	if !slices.ContainsFunc(w.failures, func(f changeFailure) bool { return f.kind == kind }) {
		log := strings.Join(w.log, "\n") + "\nVIOLATED: " + kind + ": " + fmt.Sprintf(format, args...)
		w.failures = append(w.failures, changeFailure{kind, slices.Clone(w.steps), log})
	}
}

// failLogin also drops the credential, which would fail again after every later run.
func (w *changeWorld) failLogin(l *changeLogin, kind, format string, args ...any) {
	w.fail(kind, format, args...)
	l.ignored = true
}

func (w *changeWorld) out() string { return filepath.Join(w.target.dir, "creds") }

func (w *changeWorld) accountIndex(account string) int {
	return slices.IndexFunc(w.outsiders, func(c *changeConn) bool { return c.account == account })
}

func (w *changeWorld) outsider(account string) *changeConn {
	return w.outsiders[w.accountIndex(account)]
}

// connectOutsiders connects to the accounts that are new.
func (w *changeWorld) connectOutsiders() {
	if w.target.server == nil {
		return
	}
	w.target.outsiders(func(account string, login func() nats.Option) {
		if i := w.accountIndex(account); i >= 0 {
			if !w.outsiders[i].alive() {
				w.target.Fatalf("the outsider of server account %d was disconnected", i)
			}
			return
		}
		c := w.target.dial(login())
		if c == nil {
			w.target.Fatalf("the server refuses the outsider of server account %d", len(w.outsiders))
		}
		c.useInbox("_INBOX")
		w.outsiders = append(w.outsiders, c)
	})
}

// store publishes a message with a new text, and returns that text. It returns "" if the stream rejects the message.
func (w *changeWorld) store(s changeStream, subject string) string {
	w.serial++
	text := fmt.Sprint("m", w.serial)
	if changeDecode[server.JSPubAckResponse](w.target, w.outsider(s.account).ask(changeRequest{subject, text})[0]).Error != nil {
		return ""
	}
	return text
}

func (w *changeWorld) publish() {
	w.note("a message is published on every subject")
	for _, s := range w.state() {
		var requests []changeRequest
		for _, subject := range changeSubjectsIn(s.Config.Subjects...) {
			requests = append(requests, changeRequest{subject, "waiting"})
		}
		w.outsider(s.account).ask(requests...)
	}
}

func (w *changeWorld) open(o changeOpen) {
	f, _ := w.inForce.profile(o.Profile)
	var opened []string
	for _, l := range w.logins {
		if l.user.profile != o.Profile || l.conn == nil || l.conn.prefix == "" || l.replaced || l.ended || l.ignored {
			continue
		}
		for _, pair := range f.rights(l.given).expand(o.Line.consumer(o.Profile) + " " + o.Line.patterns()[0]) {
			name, filter, _ := strings.Cut(pair, " ")
			if o.Line.Op == "subscribe" {
				l.user.subscriptions = append(l.user.subscriptions, filter)
				l.conn.subscribe(filter)
				opened = append(opened, fmt.Sprintf("%s: %s", l, filter))
			} else if name = w.openConsumer(l, o, name, filter); name != "" {
				opened = append(opened, fmt.Sprintf("%s: %s on %s", l, name, filter))
			}
		}
	}
	if len(opened) > 0 {
		w.note("%s (%s)", o, strings.Join(opened, "; "))
	}
}

// openConsumer returns the name of the consumer, or "" if it exists already or the server refuses it.
func (w *changeWorld) openConsumer(l *changeLogin, o changeOpen, name, filter string) string {
	if w.serial++; o.Line.Op != "consume" {
		name = fmt.Sprint("own", w.serial)
	}
	if strings.Contains(name, ".") { // a dotted value
		return ""
	}
	if filter == ">" {
		filter = ""
	}
	config := changeConsumerConfig(name, filter, o.Style, l.conn.prefix)
	if !w.createConsumer(l.conn, o.Line.stream(), config, changeMade{style: o.Style}) {
		return ""
	}
	l.user.consumers[changeID(l.conn.account, o.Line.stream(), name)] = config.DeliverSubject
	if o.Style.Push {
		l.user.subscriptions = append(l.user.subscriptions, config.DeliverSubject)
		l.conn.subscribe(config.DeliverSubject)
		l.conn.flush()
	}
	w.counts["clients' consumers: "+o.Style.String()]++
	return name
}

// changeConsumerConfig returns the settings that nats.go gives a durable, an ordered consumer or a watcher. No consumer expires in a test.
func changeConsumerConfig(name, filter string, style changeStyle, inbox string) server.ConsumerConfig {
	c := server.ConsumerConfig{Name: name, FilterSubject: filter}
	if style.Push {
		c.DeliverSubject = inbox + "." + rand.Text()
	}
	if style.Durable {
		c.Durable, c.AckPolicy = name, server.AckExplicit
		return c
	}
	c.AckPolicy, c.MemoryStorage, c.Replicas, c.InactiveThreshold = server.AckNone, true, 1, 5*time.Minute
	if style.Push {
		c.FlowControl, c.Heartbeat, c.MaxDeliver = true, 5*time.Second, 1
	}
	return c
}

func (w *changeWorld) createConsumer(c *changeConn, stream string, config server.ConsumerConfig, made changeMade) bool {
	info := w.outsider(c.account).ask(changeRequest{"$JS.API.CONSUMER.INFO." + stream + "." + config.Name, ""})[0]
	if changeDecode[server.ApiResponse](w.target, info).Error == nil {
		return false
	}
	subject := strings.TrimSuffix("$JS.API.CONSUMER.CREATE."+stream+"."+config.Name+"."+config.FilterSubject, ".")
	answer := c.ask(changeRequest{subject, string(changeJSON(server.CreateConsumerRequest{Stream: stream, Config: config}))})[0]
	if answer == nil || changeDecode[server.ApiResponse](w.target, answer).Error != nil {
		return false
	}
	w.made[changeID(c.account, stream, config.Name)] = made
	return true
}

func (w *changeWorld) deleteConsumer(s changeStream, name string) {
	w.outsider(s.account).ask(changeRequest{"$JS.API.CONSUMER.DELETE." + s.name() + "." + name, ""})
	w.forget(s.id(name))
}

// forget is called for a consumer that is gone, because another one can get its name.
func (w *changeWorld) forget(id string) {
	delete(w.made, id)
	for _, l := range w.logins {
		delete(l.user.consumers, id)
	}
}

func (w *changeWorld) stranger(s changeStranger) {
	s.Account %= len(w.outsiders)
	if w.target.name == "dir" { // a space directory has no outsiders, so the stranger is an admin of the policy
		accounts := append(slices.Clone(w.inForce.Accounts), "main")
		if !w.inForce.hasAdmin(accounts[min(s.Account, len(accounts)-1)]) {
			return
		}
	}
	if c := w.outsiders[s.Account]; s.Consumer == "" && w.strangerStream(c, s) || s.Consumer != "" && w.strangerConsumer(c, s) {
		w.note("%s", s)
		w.foreign = append(w.foreign, s)
		w.counts["stranger's streams and consumers"]++
	}
}

func (w *changeWorld) strangerStream(c *changeConn, s changeStranger) bool {
	if _, exists := w.state().stream(c.account, s.Stream); exists {
		return false
	}
	config := server.StreamConfig{Name: s.Stream, Subjects: []string{s.Filter}, Storage: server.FileStorage}
	if s.Tuned {
		config.Description, config.MaxMsgs, config.Metadata = "the stranger's", 500, map[string]string{"team": "ops"}
	}
	if strings.HasPrefix(s.Stream, "KV_") {
		config.MaxMsgsPer, config.Discard, config.AllowRollup, config.DenyDelete, config.AllowDirect = 2, server.DiscardNew, true, true, true
	}
	answer := c.ask(changeRequest{"$JS.API.STREAM.CREATE." + s.Stream, string(changeJSON(config))})[0]
	if changeDecode[server.ApiResponse](w.target, answer).Error != nil {
		return false
	}
	w.made[changeID(c.account, s.Stream, "")] = changeMade{stranger: true}
	return true
}

func (w *changeWorld) strangerConsumer(c *changeConn, s changeStranger) bool {
	name := s.Consumer
	if !s.Style.Durable {
		name = "temporary-" + name
	}
	admin, _ := changeFind(w.inForce.Profiles, func(f changeProfile) bool { return f.Admin && w.target.name == "dir" })
	inbox := "_INBOX"
	if admin.Admin {
		inbox = cmp.Or(admin.rights(changeValues{"u": {"x"}, "v": {"x"}}).inbox(), inbox)
	}
	config := changeConsumerConfig(name, s.Filter, s.Style, inbox)
	if s.Tuned && s.Style.Durable {
		config.Description, config.AckWait, config.MaxDeliver, config.MaxAckPending = "the stranger's", time.Hour, 7, 900
	}
	made := changeMade{stranger: true, style: s.Style, lent: s.Style.Push && inbox != "_INBOX"}
	made.asClient = w.couldBeAClients(s.Stream+"/"+name, string(changeJSON(config)))
	return w.createConsumer(c, s.Stream, config, made)
}
