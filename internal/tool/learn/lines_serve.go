package learn

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/learn/record"
)

// services returns the names of the program's micro services.
func (p *program) services() (names []string) {
	for _, n := range p.needs {
		name, ok := strings.CutPrefix(n.Subject, "$SRV.INFO.")
		if ok && n.Kind == record.Subscribe && n.left == nil && !strings.ContainsAny(name, ".*>") {
			names = append(names, name)
		}
	}
	return names
}

// served maps each subject that the program replies on to its subscription and replies. In a micro service every queue subscription counts,
// even if it received no request. So does a subscription that no run has seen a message on, if the use line has let it answer.
func (l *learner) served(p *program) map[string][]*need {
	micro, replies, served := p.services() != nil, map[string][]*need{}, map[string][]*need{}
	for _, n := range slice.Filter(p.needs, func(n *need) bool { return n.Kind == record.Reply && n.left == nil }) {
		replies[n.Served.Subject] = append(replies[n.Served.Subject], n)
	}
	for _, n := range slice.Filter(p.needs, func(n *need) bool { return n.Kind == record.Subscribe && n.left == nil }) {
		untried := !n.Heard && n.Subject[0] != '$' && slices.Contains(l.result.Refined, p.Profile) && p.mayServe(n)
		if replies[n.Subject] != nil || micro && n.Queue != "" || untried {
			served[n.Subject] = slices.Concat([]*need{n}, served[n.Subject], replies[n.Subject])
		}
	}
	return served
}

// addServices adds the serve lines. It runs after all request lines are added, because only an unrequested service needs "askers:".
func (l *learner) addServices(p *program) {
	served := l.served(p)
	subjects := sorted.Keys(served)
	endpoint := "$SRV.PING"
	if i := slices.IndexFunc(subjects, func(s string) bool { return !strings.HasPrefix(s, "$SRV.") }); i >= 0 {
		endpoint = subjects[i]
	}
	for _, name := range p.services() {
		discovery := slice.Filter(p.open(), func(n *need) bool {
			t := strings.Split(cmp.Or(n.Served.Subject, n.Subject), ".")
			return n.Kind != record.Publish && t[0] == "$SRV" && (len(t) < 3 || t[2] == name)
		})
		if discovery != nil {
			l.serve(p, endpoint, name, slices.Concat(served[endpoint], discovery))
		}
	}
	for _, subj := range subjects {
		l.serve(p, subj, "", served[subj])
	}
	for _, n := range slice.Filter(p.open(), func(n *need) bool { return n.Kind == record.Reply }) {
		if n.Served.Subject == "" {
			n.leave("it answers a request that was not seen", "write serve: {subject: SUBJECT, askers: PREFIX} for that request")
		} else {
			n.leave("the requester chose this reply subject, and it is not a known inbox",
				"if it is one, add askers: PREFIX to the serve line")
		}
	}
}

func (l *learner) serve(p *program, subj, service string, needs []*need) {
	if p.missing(needs) == nil {
		return
	}
	pr := proposal{key: "serve", value: p.Values.subject(subj), needs: needs, comment: cmp.Or(needs[0].comment, needs[0].foldComment())}
	long := "{subject: " + pr.value + "}"
	if queues := l.queues(p, subj); queues != nil {
		long = withField(long, "queue: "+list(queues))
		pr.value = long
	}
	if service != "" {
		long = withField(long, "service: "+scalar(service))
		pr.value = long
	}
	if d, err := l.try(p, pr); err == nil {
		unasked := len(d.policy.Contract.Warnings) > len(l.policy.Contract.Warnings) // the loader warns if no profile requests it
		askers := map[string]bool{}
		for _, n := range needs {
			inbox := strings.HasPrefix(n.Inbox, subject.Inbox) || n.Inbox == "_R_"
			if n.Kind == record.Reply && inbox && (unasked || p.ceiling != nil || !n.admittedBy(d.perms)) {
				askers[n.Inbox] = true
			}
			others := service != "" || !n.Heard || slices.Contains(l.result.Refined, p.Profile) // requesters as found that no run has shown
			if others && p.mayServe(n) {
				askers[subject.Inbox] = true
			}
		}
		if len(askers) > 0 {
			pr.value = withField(long, "askers: "+list(sorted.Keys(askers)))
		}
		if len(askers) > 0 && p.ceiling == nil {
			pr.comment = strings.TrimPrefix(pr.comment+"; askers is not needed once the asking profiles have request", "; ")
		}
	}
	l.propose(p, pr)
}

// addInbox sets the profile's inbox to the prefix that the program uses.
func (l *learner) addInbox(p *program) {
	isInbox := func(n *need) bool { return n.Kind == record.Inbox && (!l.Coarse || n.Inbox == subject.Inbox) }
	for _, n := range slice.Filter(p.open(), isInbox) {
		inUse := slices.ContainsFunc(l.programs, func(o *program) bool {
			own := slice.Filter(o.needs, isInbox)
			return o.Profile == p.Profile && l.refresh(o) == nil && len(o.missing(own)) < len(own)
		})
		if inUse {
			n.leave("a profile has one inbox prefix, and another one is in use", "set the same prefix on all connections")
			continue
		}
		pr := proposal{key: "inbox", value: p.Values.subject(n.Inbox), needs: []*need{n}}
		present := l.policy.profile(p.Profile).Inbox.Source
		if n.Inbox == subject.Inbox {
			pr.value, pr.comment = "shared", fmt.Sprintf("not needed if the program sets the inbox prefix %s (nats: --inbox-prefix)", present)
		}
		if l.propose(p, pr) && l.old.profile(p.Profile) != nil && !contract.IsCoarse(l.old.Contract, p.Profile) {
			l.result.Notes = append(l.result.Notes,
				fmt.Sprintf("the inbox of profile %s changes: programs with the prefix %s will get no answers", p.Profile, present))
		}
	}
}
