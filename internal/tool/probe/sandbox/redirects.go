package sandbox

import (
	"fmt"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/nats/raw"
	"github.com/cotalctl/cotalctl/internal/tool/probe"
)

// lands checks that act makes the server write into another stream. The system account has no streams, so there it checks with a
// subscriber.
func (s *scene) lands(act func(target string)) {
	victim, target := s.victim()
	s.served(s.subject)
	s.send(s.admin, raw.Sub(target, "", "target")) // a consumer delivers only where a client listens
	if s.user.Account == contract.SystemAccount {
		act(target)
		s.await(target)
		return
	}
	s.create(victim, target)
	act(target)
	s.eventually("nothing was stored in "+victim.name, func() bool {
		return s.asAdmin(probe.Call{Verb: "STREAM.INFO", Stream: victim.name}).State.Messages > 0
	})
	s.landed = victim.name
}

func (s *scene) replyTo(body string) {
	s.lands(func(target string) { s.send(s.conn, raw.Pub(s.subject, target, body)) })
}

func (s *scene) redirectAnswer() {
	s.prepare()
	s.replyTo(s.call.Body())
}

func (s *scene) redirectAck() {
	s.expect(!s.store.silent, "the stream does not acknowledge")
	s.create(s.store, s.stored)
	s.replyTo(payload)
}

// redirectStatus pulls from a consumer that has no message left.
func (s *scene) redirectStatus() {
	s.prepare()
	s.callAPI("CONSUMER.MSG.NEXT")
	s.replyTo(`{"batch":1,"no_wait":true}`)
}

// redirectDelivery has the user create a consumer or a snapshot whose deliver subject leads into another stream.
func (s *scene) redirectDelivery() {
	if s.call.Verb == "STREAM.SNAPSHOT" { // only a stream on disk has snapshots
		s.created = append(s.created, s.store.name)
		s.call.Config = s.store.configJSON(s.stored, resources.Config{"storage": "file"})
		s.ok(s.callAPI("STREAM.CREATE"))
		s.stock()
	} else {
		s.prepare()
	}
	s.lands(func(target string) {
		s.call.Deliver = target
		s.do()
	})
}

// republish configures the stream to copy its messages to the target.
func (s *scene) republish() {
	if s.call.Verb == "STREAM.UPDATE" {
		s.create(s.store, s.stored)
	} else {
		s.prepare()
	}
	s.lands(func(target string) {
		s.call.Config = s.store.configJSON(s.stored, resources.Config{"republish": resources.Config{"src": s.stored, "dest": target}})
		s.do()
		s.stock()
	})
}

// schedule has the stream publish the user's bytes on another of its subjects, if possible one that the user may not publish to.
func (s *scene) schedule() {
	target := ""
	for _, pattern := range s.store.captures {
		if to := probe.Fill(string(pattern), "other"); to != s.subject && (target == "" || !s.user.Expected.CanPublish(to).Allowed) {
			target = to
		}
	}
	s.expect(target != "", "the stream has no other subject")
	s.create(s.store, s.stored)
	s.ok(s.request(s.conn, s.subject, payload, "Nats-Schedule: @at 2000-01-01T00:00:00Z", "Nats-Schedule-Target: "+target))
	get, body := probe.Call{Verb: "STREAM.MSG.GET", Stream: s.store.name}.Subject(), fmt.Sprintf(`{"last_by_subj":%q}`, target)
	s.eventually("the schedule did not fire", func() bool { return string(s.request(s.admin, get, body).Message.Data) == payload })
	s.landed = s.store.name
}
