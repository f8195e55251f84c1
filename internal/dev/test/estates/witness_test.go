package estates_test

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/audit"
)

// userOf returns the user that a finding is about, as probes name it.
func userOf(f audit.Finding) string {
	if strings.HasSuffix(f.Subject, "authorization token") {
		return "token="
	}
	name, _, _ := strings.Cut(f.Subject, " (account ")
	return name
}

// tryWitness publishes or subscribes to the witness of a finding as its user.
func (e *estate) tryWitness(f audit.Finding) error {
	user := userOf(f)
	switch {
	case f.Witness == "" || f.Dir == "" || e.startErr != nil:
		return errors.New("nothing to try")
	case e.opts.MQTT.Port != 0 && e.probe("login", user) != nil:
		return e.mqtt(f.Dir, user, strings.ReplaceAll(f.Witness, ".", "/"))
	case f.Dir == "sub" && strings.HasSuffix(f.Entry, ".*") && strings.Count(f.Witness, ".") > strings.Count(f.Entry, "."):
		return e.hearsThrough(user, strings.TrimSuffix(f.Entry, "*")+">", f.Witness)
	case f.Dir == "pub" && strings.HasPrefix(f.Witness, "$JS.API."):
		return e.reachesJetStream(user, f.Witness)
	}
	return e.probe(f.Dir, user, f.Witness)
}

// hearsThrough checks that a wildcard subscription delivers the peer's message on a subject.
func (e *estate) hearsThrough(user, pattern, subject string) error {
	c, userErr := e.connect(user)
	peer, peerErr := e.connect("peer")
	if err := errors.Join(userErr, peerErr); err != nil {
		return err
	}
	sub, err := c.SubscribeSync(pattern)
	if err := c.settle(err); err != nil {
		return err
	}
	e.check(peer.Publish(subject, nil))
	_, err = sub.NextMsgWithContext(c.ctx)
	return err
}

// reachesJetStream needs more than the permission to publish: JetStream has to answer, if only to say that there is no such stream.
func (e *estate) reachesJetStream(user, subject string) error {
	if !e.server.JetStreamEnabled() {
		return errors.New("the server runs without JetStream")
	}
	e.wait = 2 * time.Second
	err := e.probe("ask", user, subject)
	if answer, ok := errors.AsType[*jetstream.APIError](err); ok && answer.Code != 503 {
		return nil
	}
	if strings.Contains(fmt.Sprint(err), "Violation for Subscription") { // a user without an inbox can still send the request
		return e.probe("pub", user, subject)
	}
	return err
}
