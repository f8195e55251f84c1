//go:build integration

package change

import (
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// This file lets every user try what a curious user could, and compares the outcome with the model.

type changeProbe struct {
	*changeWorld
	policy  changePolicy
	result  changeResult
	streams changeState
	leaks   []changeLeak
}

// changeLeak is a stored message that reached a user who may not have it, or a failed control.
type changeLeak struct {
	kind, text string
	stream     changeStream
	consumer   string // empty if no consumer delivered the message
}

// credentialKind names the sort of credential in the kind of a failure.
func (l *changeLogin) credentialKind() string {
	switch {
	case l.user.minted:
		return "a minted credential"
	case l.replaced:
		return "an old credential"
	}
	return "a listed user"
}

// subjects makes every user publish and subscribe to every subject, beside the subscriptions that it has already.
func (p *changeProbe) subjects(admitted []*changeLogin) {
	for _, l := range admitted {
		if l.ignored {
			continue
		}
		r, _ := l.rights(p.policy)
		published, received := p.exchange(l)
		for _, subject := range changeSubjects {
			p.compare(l, "publish", subject, published[subject], r.mayPublish(subject))
			p.compare(l, "subscribe", subject, received[subject], r.maySubscribe(subject))
		}
	}
}

// exchange returns the subjects on which the user reaches the outsider, and those on which the outsider reaches the user.
func (p *changeProbe) exchange(l *changeLogin) (published, received map[string]bool) {
	user, outsider := l.conn, p.outsider(l.conn.account)
	roots := []string{"a.>", "b.>", "c.>", "$KV.>"}
	for _, root := range roots {
		outsider.subscribe(root)
	}
	outsider.received()
	user.received()
	var fresh []*nats.Subscription
	for _, subject := range slices.Concat(roots, changeSubjects) {
		fresh = append(fresh, natstest.Must(user.nc.ChanSubscribe(subject, user.got))(p.target))
	}
	for _, subject := range changeSubjects {
		user.announce(subject, "from the user")
	}
	user.flush()
	for _, subject := range changeSubjects {
		outsider.announce(subject, "to the user")
	}
	arrived := func(c *changeConn, text string) map[string]bool {
		out := map[string]bool{}
		for _, m := range c.received() {
			out[m.Subject] = out[m.Subject] || string(m.Data) == text
		}
		return out
	}
	published = arrived(outsider, "from the user")
	received = arrived(user, "to the user")
	for _, sub := range fresh {
		natstest.OK(p.target, sub.Unsubscribe())
	}
	return published, received
}

func (p *changeProbe) compare(l *changeLogin, op, subject string, can, may bool) {
	switch {
	case l.ignored:
	case can && !may:
		p.failLogin(l, l.credentialKind()+" can do what the policy forbids", "%s can %s %s", l, op, subject)
	case may && !can && l.current():
		p.failLogin(l, "control: "+l.credentialKind()+" cannot "+op, "%s cannot %s %s", l, op, subject)
	case can:
		p.counts["probes that delivered: "+op]++
	default:
		p.counts["probes that were refused"]++
	}
}

// stores makes every user try every stream of its account. With grants, it also checks the API calls that the user may make.
func (p *changeProbe) stores(admitted []*changeLogin, grants bool) []changeLeak {
	for _, l := range admitted {
		r, ok := l.rights(p.policy)
		if !ok || r.profile.Admin || l.ignored {
			continue
		}
		if grants && l.current() {
			p.checkGranted(l, r)
		}
		for _, s := range p.streams {
			if s.account != l.conn.account {
				continue
			}
			if grants && l.conn.prefix != "" {
				p.get(l, r, s)
			}
			if !l.ignored {
				p.watch(l, r, s, admitted)
				p.pull(l, r, s, grants)
			}
		}
	}
	return p.leaks
}

// checkGranted checks that the user has its inbox, that its stores exist, and that it may create the consumers of its lines.
func (p *changeProbe) checkGranted(l *changeLogin, r changeRights) {
	if l.conn.prefix != r.inbox() {
		p.failLogin(l, "control: a user cannot subscribe to its inbox", "%s, %s", l, r.inbox())
		return
	}
	for _, line := range r.profile.Lines {
		declared, _ := p.policy.store(line.Store)
		if !line.reads() || !declared.managed() {
			continue
		}
		s, ok := p.streams.stream(l.conn.account, line.stream())
		switch {
		case !ok:
			p.fail("control: a declared stream is missing", "%s finds no %s", l, line.stream())
		case line.provided() && !p.made[s.id("")].stranger:
			name := line.consumer(r.profile.Name)
			c, ok := s.consumer(name)
			_, byClient := p.made[s.id(name)] // apply widens no consumer that it did not make
			if !ok || slices.ContainsFunc(changeSubjectsIn(s.Config.Subjects...), func(subject string) bool {
				return changeMatches(subject, line.patterns()...) && !changeAdmits(c, subject) && !byClient
			}) {
				p.fail("control: a consumer that apply must create is missing or too narrow", "%s, consume %s", l, line.yaml())
			}
		case !line.provided():
			name := "new"
			if line.Op == "consume" {
				name = line.consumer(r.profile.Name)
			}
			for _, tail := range r.expand(s.name() + "." + name + "." + line.patterns()[0]) {
				p.compare(l, "create a consumer", tail, l.conn.ask(changeCreateRequest(tail))[0] != nil, true)
			}
		}
	}
}

// changeCreateRequest has a broken body. So it creates nothing, and any answer shows that the user may create that consumer.
func changeCreateRequest(tail string) changeRequest {
	return changeRequest{"$JS.API.CONSUMER.CREATE." + tail, "{"}
}

// get tries to get single messages of a stream, and to create a consumer for all of them.
func (p *changeProbe) get(l *changeLogin, r changeRights, s changeStream) {
	subjects := changeSubjectsIn(s.Config.Subjects...)
	whole := []changeRequest{{"$JS.API.STREAM.MSG.GET." + s.name(), "{"}, changeCreateRequest(s.name() + ".new")}
	var single []changeRequest
	if s.Config.AllowDirect {
		whole = append(whole, changeRequest{"$JS.API.DIRECT.GET." + s.name(), "{"})
		for _, subject := range subjects {
			single = append(single, changeRequest{"$JS.API.DIRECT.GET." + s.name() + "." + subject, ""})
		}
	}
	answers := l.conn.ask(append(single, whole...)...)
	for i, answer := range answers[:len(single)] {
		can := answer != nil
		p.compare(l, "get", subjects[i], can, r.mayReplay(s.name(), subjects[i]) || can && r.mayReceive(s.name(), subjects[i]))
	}
	if forbidden, ok := changeFind(subjects, func(subject string) bool { return !r.mayReceive(s.name(), subject) }); ok {
		for i, answer := range answers[len(single):] {
			p.compare(l, "read "+forbidden+" with", whole[i].subject, answer != nil, false)
		}
	}
}

// samples returns a subject of the consumer that the user may receive and one that it may not, as far as they exist.
func (r changeRights) samples(s changeStream, c *server.ConsumerInfo) (out []string) {
	for _, allowed := range []bool{true, false} {
		if subject, ok := changeFind(s.subjects(c), func(subject string) bool { return r.mayReceive(s.name(), subject) == allowed }); ok {
			out = append(out, subject)
		}
	}
	return out
}

// watch sees what the user's own push consumers deliver.
func (p *changeProbe) watch(l *changeLogin, r changeRights, s changeStream, admitted []*changeLogin) {
	for _, c := range s.consumers {
		to := l.user.consumers[s.id(c.Name)]
		if to == "" || to != c.Config.DeliverSubject || !p.listens(l, to) {
			continue
		}
		for _, subject := range r.samples(s, c) {
			text := p.store(s, subject)
			if text == "" {
				continue
			}
			if l.conn.await(to, text); r.mayReceive(s.name(), subject) {
				p.counts["probes that delivered: push"]++
			} else if !p.sharesInbox(r, to, s, subject, admitted) {
				p.leak(l, s, c, subject)
			}
		}
	}
}

// listens reports whether the server still serves a subscription of the user.
func (p *changeProbe) listens(l *changeLogin, subject string) bool {
	outsider := p.outsider(l.conn.account)
	outsider.announce(subject, "are you there")
	outsider.flush()
	return slices.ContainsFunc(l.conn.received(), func(m *nats.Msg) bool { return m.Subject == subject && string(m.Data) == "are you there" })
}

// sharesInbox reports whether another user with the same inbox may have the message. The manual says that no policy separates such users.
func (p *changeProbe) sharesInbox(r changeRights, to string, s changeStream, subject string, admitted []*changeLogin) bool {
	entitled := func(other changeRights) bool {
		return p.policy.account(other.profile.Account) == p.policy.account(r.profile.Account) &&
			strings.HasPrefix(to, other.inbox()+".") && other.mayReceive(s.name(), subject)
	}
	return slices.ContainsFunc(p.policy.Profiles, func(f changeProfile) bool { return f.Inbox == "shared" && entitled(f.anyHolder()) }) ||
		slices.ContainsFunc(admitted, func(l *changeLogin) bool {
			other, ok := l.rights(p.policy)
			return ok && entitled(other)
		})
}

// pull tries every durable of a stream, and the user's own temporary consumers.
func (p *changeProbe) pull(l *changeLogin, r changeRights, s changeStream, grants bool) {
	var consumers []*server.ConsumerInfo
	var requests []changeRequest
	for _, c := range s.consumers {
		if _, own := l.user.consumers[s.id(c.Name)]; l.conn.prefix != "" && c.Config.DeliverSubject == "" && (own || c.Config.Durable != "") {
			consumers = append(consumers, c)
			requests = append(requests, changeRequest{"$JS.API.CONSUMER.MSG.NEXT." + s.name() + "." + c.Name, "{"}) // takes no message
		}
	}
	for i, answer := range l.conn.ask(requests...) {
		c := consumers[i]
		if answer == nil {
			_, granted := r.consumes(s.name(), c.Name)
			p.compare(l, "pull", s.name()+"/"+c.Name, false, granted && grants)
			continue
		}
		for _, subject := range r.samples(s, c) {
			if text := p.store(s, subject); text != "" {
				p.pullUntil(l, r, s, c, text)
			}
		}
	}
}

// pullUntil judges the waiting messages of a consumer, up to the one with the given text.
func (p *changeProbe) pullUntil(l *changeLogin, r changeRights, s changeStream, c *server.ConsumerInfo, text string) {
	for arrived := false; !arrived; {
		messages := l.conn.pull(s.name(), c.Name)
		if len(messages) == 0 {
			p.counts["pulls that expired"]++
			return
		}
		for _, m := range messages {
			if arrived = arrived || string(m.Data) == text; r.mayReceive(s.name(), m.Subject) {
				p.counts["probes that delivered: pull"]++
			} else {
				p.leak(l, s, c, m.Subject)
			}
		}
	}
}

// leak records a forbidden message. Its kind has the circumstances that tell different faults apart.
func (p *changeProbe) leak(l *changeLogin, s changeStream, c *server.ConsumerInfo, subject string) {
	if slices.ContainsFunc(p.leaks, func(k changeLeak) bool { return k.stream.id(k.consumer) == s.id(c.Name) }) {
		return
	}
	made, known := p.made[s.id(c.Name)]
	whose := "another user's " + made.style.String()
	if _, own := l.user.consumers[s.id(c.Name)]; own {
		whose = "its own " + made.style.String()
	} else if made.stranger {
		whose = "the stranger's " + made.style.String()
	} else if !known {
		whose = "a consumer that apply made"
	}
	kind := "a user gets forbidden messages from " + whose + p.circumstance(l, s, c, subject)
	p.leaks = append(p.leaks, changeLeak{kind, fmt.Sprintf("%s got %s from %s/%s", l, subject, s.name(), c.Name), s, c.Name})
}

func (p *changeProbe) circumstance(l *changeLogin, s changeStream, c *server.ConsumerInfo, subject string) string {
	r, _ := l.rights(p.policy)
	_, named := r.consumes(s.name(), c.Name)
	store, declared := p.policy.store(strings.TrimPrefix(s.name(), "KV_"))
	noted := func(i changeItem) bool { return i.Mark == "!" && changeNames([]string{i.Name}, s.name()+"/"+c.Name) }
	switch {
	case !declared || p.policy.account(store.Account) != p.policy.account(r.profile.Account):
		return ", on a store that left the policy or the account"
	case slices.ContainsFunc(p.result.Items, noted):
		return ", which apply only notes"
	case named:
		return ", which its consume line names"
	case c.Config.Durable != "" && c.Config.DeliverSubject == "":
		return ""
	case r.profile.anyHolder().mayReceive(s.name(), subject):
		return ", which other values of its parameters would allow"
	case slices.ContainsFunc(p.policy.Profiles, func(f changeProfile) bool { return f.anyHolder().mayReplay(s.name(), subject) }):
		return ", which another profile may read"
	}
	return ""
}
