//go:build integration

package change

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// This file draws the exports of TestChangeFlow, finds out on the server which messages reach whom, and compares the plan with that.

type flowExport struct{ Subject, From, To string }

func (x flowExport) yaml() string {
	return fmt.Sprintf("{stream: %q, from: %s, to: [%s]}", x.Subject, x.From, x.To)
}

// subjects returns the topics, and the subjects of all streams.
func (p flowPolicy) subjects() []string {
	all := slices.Clone(flowTopics)
	for _, s := range p.Streams {
		all = append(all, s.Subjects...)
	}
	return all
}

// withOtherExports removes an export, or adds one in the place of those that overlap it.
func (p flowPolicy) withOtherExports(d *changeDice) flowPolicy {
	next := changeCopy(p)
	if len(p.Exports) > 0 && d.chance(50) {
		i := d.IntN(len(p.Exports))
		next.Exports = slices.Delete(next.Exports, i, i+1)
		return next
	}
	x := flowExport{From: "two", To: "one"}
	if len(p.Accounts) > 1 && d.chance(35) {
		x = flowExport{From: "one", To: "two"}
	}
	x.Subject = changePick(d, "t.*", "news.*", changePick(d, flowTopics...), changePick(d, p.subjects()...), changePick(d, p.subjects()...))
	if slices.Contains(p.Exports, x) {
		return p.withOtherExports(d)
	}
	next.Accounts = []string{"one", "two"}
	next.Exports = slices.DeleteFunc(next.Exports, func(old flowExport) bool { return server.SubjectsCollide(old.Subject, x.Subject) })
	next.Exports = append(next.Exports, x)
	return next
}

// flowPath is a subject, and the server's account in which it is published.
type flowPath struct{ account, subject string }

// flowReach has the paths whose new messages reach a service, by the service's first name.
type flowReach map[string][]flowPath

// beyond returns the paths to a service that the other lacks.
func (r flowReach) beyond(other flowReach, s flowService) []flowPath {
	return slices.DeleteFunc(slices.Clone(r[s.first()]), func(p flowPath) bool { return slices.Contains(other[s.first()], p) })
}

// reach publishes on every subject in every account. No stream stores these messages.
func (w *flowWorld) reach() flowReach {
	found := flowReach{}
	state := w.state()
	for _, declared := range w.policy.Streams {
		for _, path := range w.pathsInto(w.declared(state, declared.Name)) {
			for _, s := range w.policy.Services {
				if s.reads(declared.Name, path.subject) {
					found[s.first()] = append(found[s.first()], path)
				}
			}
		}
	}
	for _, s := range w.policy.Services {
		subscriber := w.target.dial(w.target.login(w.mainClient(s).secret))
		if subscriber == nil {
			w.stop("a credential has stopped working", "%s.main", s.Name)
		}
		for _, writer := range w.outsiders {
			if flowReaches(writer, subscriber, s.Subscribe) {
				found[s.first()] = append(found[s.first()], flowPath{writer.account, s.Subscribe})
			}
		}
		subscriber.hangUp()
	}
	return found
}

// pathsInto returns the paths that feed a stream. It answers in its own account and in order, so a last message from there ends the wait.
func (w *flowWorld) pathsInto(s changeStream) (paths []flowPath) {
	home := w.outsider(s.account)
	inbox := "_INBOX." + rand.Text()
	answers := natstest.Must(home.nc.SubscribeSync(inbox + ".*"))(w.target)
	home.flush()
	sent := map[string]flowPath{}
	for _, writer := range w.outsiders {
		for _, subject := range s.Config.Subjects {
			reply := fmt.Sprint(inbox, ".", len(sent))
			sent[reply] = flowPath{writer.account, subject}
			writer.publishUnstored(&nats.Msg{Subject: subject, Reply: reply})
		}
		writer.flush()
	}
	last := inbox + ".last"
	home.publishUnstored(&nats.Msg{Subject: s.Config.Subjects[0], Reply: last})
	for {
		answer := natstest.Must(answers.NextMsg(rig.Patience))(w.target)
		if answer.Subject == last {
			natstest.OK(w.target, answers.Unsubscribe())
			return paths
		}
		paths = append(paths, sent[answer.Subject])
	}
}

func (s flowService) sameLines(other flowService) bool {
	same := func(a, b changeLine) bool { return a.yaml() == b.yaml() }
	return s.first() == other.first() && s.Subscribe == other.Subscribe && slices.EqualFunc(s.Lines, other.Lines, same)
}

// checkReach checks the items of a change from old to the policy in force. They must name the services that gain or lose messages while
// their lines stay, and no service as losing that loses nothing.
func (w *flowWorld) checkReach(old flowPolicy, items []changeItem) {
	before := w.reached
	w.reached = w.reach()
	var gainers, losers []string
	for _, i := range items {
		gainers = append(gainers, strings.Split(i.Reaches, ",")...)
		if strings.Contains(i.Text, "no longer reach") {
			losers = append(losers, strings.Split(i.Stops, ",")...)
		}
	}
	for _, s := range w.policy.Services {
		lost := before.beyond(w.reached, s)
		if len(lost) == 0 && slices.Contains(losers, s.Name) {
			w.fail("a service is named as losing messages, and loses none", "%s", s.Name)
		}
		if slices.ContainsFunc(old.Services, s.sameLines) {
			w.checkNamed(s, "gains", w.reached.beyond(before, s), gainers)
			w.checkNamed(s, "loses", lost, losers)
		}
	}
}

func (w *flowWorld) checkNamed(s flowService, verb string, paths []flowPath, named []string) {
	if len(paths) == 0 {
		return
	}
	who := "a stream's reader"
	if slices.Contains(flowTopics, paths[0].subject) {
		who = "a subscriber"
	}
	what := who + " " + verb + " messages while its lines stay"
	w.counts[what]++
	if !slices.Contains(named, s.Name) {
		w.fail(what+", and is not named", "%s: %s from server account %d", s.Name, paths[0].subject, w.accountIndex(paths[0].account))
	}
}
