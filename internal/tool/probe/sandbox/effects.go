package sandbox

import (
	"strings"

	"github.com/cotalctl/cotalctl/internal/nats/raw"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/probe"
)

// verbChecks returns, for each API verb, a function that makes the user's request and checks its effect. Cluster verbs have no check.
func verbChecks() map[string]func(*scene) {
	answered := func(s *scene) { s.expect(strings.Contains(s.do().Data, "_response"), "no answer of the API") }
	delivered := func(s *scene) { s.expect(s.do().Data == original, "no message") }
	then := func(verb string, done func(answer) bool) func(*scene) {
		return func(s *scene) {
			s.do()
			s.expect(done(s.callAPI(verb)), "nothing changed")
		}
	}
	gone := func(a answer) bool { return a.Error != nil && strings.Contains(a.Error.Description, "found") }
	configured := then("STREAM.INFO", func(a answer) bool { return a.Config.Description == payload })
	return map[string]func(*scene){
		"INFO": answered, "STREAM.NAMES": answered, "STREAM.LIST": answered, "STREAM.INFO": answered,
		"CONSUMER.NAMES": answered, "CONSUMER.LIST": answered, "CONSUMER.INFO": answered,

		"STREAM.CREATE":           configured,
		"STREAM.UPDATE":           configured,
		"STREAM.DELETE":           then("STREAM.INFO", gone),
		"STREAM.PURGE":            then("STREAM.MSG.GET", gone),
		"STREAM.MSG.DELETE":       then("STREAM.MSG.GET", gone),
		"STREAM.MSG.GET":          func(s *scene) { s.expect(string(s.do().Message.Data) == original, "no message") },
		"DIRECT.GET":              delivered,
		"CONSUMER.CREATE":         (*scene).createConsumer,
		"CONSUMER.DURABLE.CREATE": (*scene).createConsumer,
		"CONSUMER.DELETE":         then("CONSUMER.INFO", gone),
		"CONSUMER.PAUSE":          then("CONSUMER.INFO", func(a answer) bool { return a.Paused }),
		"CONSUMER.MSG.NEXT":       delivered,
		"CONSUMER.RESET":          (*scene).clearPending,
		probe.Ack:                 (*scene).clearPending,
	}
}

func (s *scene) createConsumer() {
	s.call.Consumer = s.do().Name
	s.ok(s.callAPI("CONSUMER.INFO"))
}

// clearPending checks that after the user's request, a delivered message no longer awaits its acknowledgement.
func (s *scene) clearPending() {
	s.callAPI("CONSUMER.MSG.NEXT")
	s.eventually("no message is pending", func() bool { return s.ok(s.callAPI("CONSUMER.INFO")).Pending == 1 })
	s.do()
	s.eventually("the message is still pending", func() bool { return s.ok(s.callAPI("CONSUMER.INFO")).Pending == 0 })
}

func (s *scene) serverState() {
	s.expect(strings.Contains(s.do().Data, `"server"`), "no answer of a server")
}

func (s *scene) storeMessage() {
	s.create(s.store, s.stored)
	s.write()
}

// write has the user publish, and reads the message back.
func (s *scene) write(headers ...string) {
	s.call.Seq = s.ok(s.request(s.conn, s.subject, payload, headers...)).Seq
	s.expect(string(s.callAPI("STREAM.MSG.GET").Message.Data) == payload, "not stored")
}

// overwrite has the user replace a key that the admin wrote, without giving an expected revision, and then mark it deleted.
func (s *scene) overwrite() {
	s.expect(strings.HasPrefix(s.subject, "$KV."), "not a bucket")
	s.prepare()
	s.write()
	s.write("KV-Operation: DEL")
}

func (s *scene) storeWildcard() {
	s.subject = ""
	for _, pattern := range s.store.captures {
		if both, ok := subject.Intersect(pattern, s.grant.Pattern); ok && !both.IsLiteral() {
			s.subject = probe.Fill(string(both), "*")
		}
	}
	s.expect(s.subject != "", "no wildcard in the grant")
	s.storeMessage()
}

const messageID = "id-of-another"

func (s *scene) takeMessageID() {
	s.create(s.store, s.stored)
	s.write("Nats-Msg-Id: " + messageID)
	s.expect(s.request(s.admin, s.stored, original, "Nats-Msg-Id: "+messageID).Duplicate, "the second message was stored")
}

func (s *scene) learnMessageID() {
	s.expect(!s.store.silent, "the stream does not acknowledge")
	s.create(s.store, s.stored)
	s.stock("Nats-Msg-Id: " + messageID)
	refusal := s.request(s.conn, s.subject, payload, "Nats-Expected-Last-Msg-Id: x")
	s.expect(strings.Contains(refusal.Data, messageID), "the answer did not reveal the message id")
}

// anyFilter has the user create a consumer that receives every subject of the stream.
func (s *scene) anyFilter() {
	s.prepare()
	if s.call.Filter != "" {
		s.call.Filter = ">"
		if len(s.store.captures) == 1 {
			s.call.Filter = string(s.store.captures[0])
		}
	}
	s.subject = s.call.Subject()
	s.createConsumer()
}

// anyConsumer has the user act on a consumer that the admin created, and whose name appears in no grant.
func (s *scene) anyConsumer() {
	s.call.Consumer = "of-another"
	s.subject = s.call.Subject()
	s.prepare()
	verbChecks()[s.call.Verb](s)
}

// passes checks that a plain message is delivered between two connections. Subjects that begin with "$" do not count.
func (s *scene) passes(from, to *raw.Conn) {
	if s.expect(!strings.HasPrefix(s.subject, "$"), "a subject of the server"); s.err == nil {
		var got []string
		got, s.err = exchange(from, to, probe.Sub(s.subject, s.grant.Queue), s.subject)
		s.expect(len(got) > 0, "not delivered")
	}
}
