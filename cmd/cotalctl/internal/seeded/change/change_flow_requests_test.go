//go:build integration

package change

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// This file ends a history of TestChangeFlow with edits after which a stream may acknowledge the requests to a service.

const flowRequestStream = "REQUESTS"

// flowRequests is the part of a policy with a service in account one, an asker in each account, and a stream. What is "" is left out.
type flowRequests struct {
	Asked, Served, Stored string
	StreamAccount         string
	NoAck                 bool
	Export                string // "service" or "stream", from one to two
}

// edited draws another value for one setting.
func (r flowRequests) edited(d *changeDice) (kind string, next flowRequests) {
	for next = r; next == r; {
		subject := changePick(d, "q.a", "q.b", "q.*", "q.*")
		switch n := d.IntN(100); {
		case n < 40:
			kind = "the stream"
			next.Stored = subject
		case n < 65:
			kind = "the service"
			next.Served = subject
		case n < 75:
			kind = "the askers"
			next.Asked = subject
		case n < 90:
			kind = "the export"
			next.Export = changePick(d, "", "service", "stream")
		case r.Stored != "":
			kind = "no_ack"
			next.NoAck = !r.NoAck
		}
	}
	return kind, next
}

// addedTo returns the text of a policy with this part.
func (r flowRequests) addedTo(p flowPolicy) string {
	text := p.yaml()
	add := func(section, format string, args ...any) {
		heading := "\n" + section + ":\n"
		before, after, _ := strings.Cut(text, heading)
		text = before + heading + "  " + fmt.Sprintf(format, args...) + "\n" + after
	}
	for _, account := range p.Accounts {
		add("profiles", "asker_%s: {account: %[1]s, request: %s}", account, r.Asked)
		add("users", "asker_%s: [main]", account)
	}
	if r.Served != "" {
		add("profiles", "answerer: {serve: %s}", r.Served)
		add("users", "answerer: [main]")
	}
	if r.Stored != "" {
		add("streams", "%s: {account: %s, subjects: %s, no_ack: %t}", flowRequestStream, r.StreamAccount, r.Stored, r.NoAck)
	}
	if r.Export != "" {
		add("exports", "- {%s: q.*, from: one, to: [two]}", r.Export)
	}
	return text
}

// flowRequest is a profile and a subject on which it asks.
type flowRequest struct{ asker, subject string }

// editRequests ends the history, because the other steps do not know what it adds to the policy.
func (w *flowWorld) editRequests() {
	d := w.extra
	r := flowRequests{
		Asked:         changePick(d, "q.a", "q.*"),
		Served:        changePick(d, "", "q.a", "q.*"),
		Stored:        changePick(d, "", "", "q.a", "q.b"),
		StreamAccount: changePick(d, "one", "one", "two"),
		Export:        changePick(d, "", "service", "service", "stream"),
	}
	w.policy.Accounts = []string{"one", "two"}
	w.applyRequests(r)
	w.connectOutsiders()
	before := w.acknowledgedRequests(r)
	for range 3 {
		var kind string
		kind, r = r.edited(d)
		plan := w.applyRequests(r)
		after := w.acknowledgedRequests(r)
		added := slices.DeleteFunc(slices.Clone(after), func(q flowRequest) bool { return slices.Contains(before, q) })
		w.checkAcknowledged("an edit of "+kind, added, plan.Items)
		before = after
	}
}

func (w *flowWorld) applyRequests(r flowRequests) changeResult {
	w.note("the policy gets requests: %+v", r)
	plan := w.invoke(append(w.applyArgs(w.writePolicy(r.addedTo(w.policy))), changeForce))
	if plan.code != 0 {
		w.stop("a policy with requests cannot be applied: "+changeReason(plan.stderr), "exit %d", plan.code)
	}
	return plan
}

func (w *flowWorld) dialMain(profile string) *changeConn {
	for _, file := range w.target.glob(filepath.Join(w.out(), profile+".main.*")) {
		if c := w.target.dial(w.target.login(w.target.read(file))); c != nil {
			return c
		}
	}
	w.stop("a listed user cannot log in", "%s.main", profile)
	return nil
}

// acknowledgedRequests sends every request. It returns those that reach the service, and whose first reply comes from the stream.
func (w *flowWorld) acknowledgedRequests(r flowRequests) (found []flowRequest) {
	if r.Served == "" {
		return nil
	}
	service := w.dialMain("answerer")
	defer service.hangUp()
	service.subscribe(r.Served)
	service.flush()
	state := w.state()
	for _, profile := range []string{"asker_one", "asker_two"} {
		asker := w.dialMain(profile)
		for _, subject := range []string{"q.a", "q.b", "q.c"} {
			switch reply := w.firstReply(state, asker, service, flowRequest{profile, subject}); {
			case reply == nil:
			case changeDecode[server.PubAck](w.target, reply).Stream == flowRequestStream:
				found = append(found, flowRequest{profile, subject})
			default:
				w.counts["requests that only the service answers"]++
			}
		}
		asker.hangUp()
	}
	w.note("the stream answers before the service: %v", found)
	return found
}

// firstReply lets the service answer after the stream. It returns nil if the request does not reach the service.
func (w *flowWorld) firstReply(state changeState, asker, service *changeConn, q flowRequest) *nats.Msg {
	inbox := "_INBOX_" + q.asker + "." + q.subject
	asker.subscribe(inbox)
	natstest.OK(w.target, asker.nc.PublishRequest(q.subject, inbox, nil))
	asker.flush()
	requests := service.received()
	for _, s := range state {
		if s.name() == flowRequestStream && !s.Config.NoAck { // it acknowledges in order, so a further message ends the wait
			w.store(s, strings.ReplaceAll(s.Config.Subjects[0], "*", "a"))
			w.outsider(s.account).flush() // the acknowledgement can overtake the delivery of that message to the service
		}
	}
	for _, m := range requests {
		natstest.OK(w.target, m.Respond([]byte("{}")))
	}
	service.received() // sends the answer, and drops the further message
	replies := asker.received()
	if len(requests) == 0 {
		return nil
	}
	if len(replies) == 0 {
		w.stop("a service's answer does not arrive", "%v", q)
	}
	return replies[0]
}

var flowStoresRequests = regexp.MustCompile(`stores requests to (\S+), so its acknowledgement`)

// checkAcknowledged checks that the plan names each newly acknowledged request, and that each asker that it names has one.
func (w *flowWorld) checkAcknowledged(edit string, added []flowRequest, items []changeItem) {
	unnamed := slices.Clone(added)
	for _, i := range items {
		match := flowStoresRequests.FindStringSubmatch(i.Text)
		if match == nil {
			continue
		}
		for asker := range strings.SplitSeq(i.Stops, ",") {
			named := func(q flowRequest) bool {
				return strings.HasSuffix(i.Name, flowRequestStream) && q.asker == asker && changeMatches(q.subject, match[1])
			}
			unnamed = slices.DeleteFunc(unnamed, named)
			if !slices.ContainsFunc(added, named) {
				w.fail("the plan of "+edit+" names requests that get no new acknowledgement", "%s on %s", asker, match[1])
			}
		}
	}
	if len(unnamed) > 0 {
		w.fail("the plan of "+edit+" does not name newly acknowledged requests", "%v", unnamed)
	}
	if len(added) == 0 {
		w.counts["newly acknowledged requests: none"]++
		return
	}
	w.counts["newly acknowledged requests: after "+edit]++
	if slices.ContainsFunc(added, func(q flowRequest) bool { return q.asker == "asker_two" }) {
		w.counts["newly acknowledged requests: across an export"]++
	}
}
