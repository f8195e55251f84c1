package checks

import (
	"cmp"

	"github.com/cotalctl/cotalctl/internal/holder"
	"github.com/cotalctl/cotalctl/internal/subject"
)

var systemChecks = []*Check{{
	Code: "A022", Severity: Error, Title: "a user outside the system account has a $SYS grant", Cite: fact("system-requests"), Power: true,
	Set: systemGrants, Brief: "sees the connections of others",
	Fix: "remove it: all but $SYS.REQ.USER.INFO tells of other connections",
}, {
	Code: "A023", Severity: Error, Title: "a system user can answer in the place of the servers", Cite: fact("cluster"), Power: true,
	Set: systemUsers, Brief: "can answer for every server",
	Fix: "give it the requests that it sends, and an inbox of its own",
}, {
	Code: "A030", Severity: Error, Title: "a grant reaches the server's own MQTT subjects", Cite: "nats-server 2.15.3 mqtt.go", Power: true, Set: mqttSubjects,
	Fix: "remove it: MQTT clients need the subjects of their topics, and the server does the rest",
}, {
	Code: "A034", Severity: Error, Title: "a grant reaches subjects that servers use among themselves", Power: true, Set: serverSubjects,
	Cite: page("adr/0030-subjects-of-servers"), Brief: "reaches the servers' own subjects",
	Fix: "remove it, or replace the wildcard by the application's own subjects: no client needs these",
}}

func systemGrants(s *Set) (hits []Hit) {
	if s.System {
		return nil
	}
	doubt := ""
	if s.Profile == nil && !s.SystemKnown {
		doubt = "; no given file makes it a system user"
	}
	for _, g := range those(s.server, func(g subject.Grant) bool { return subject.Overlaps(g.Pattern, "$SYS.>") }) {
		if g.Dir == subject.Sub {
			hits = append(hits, s.reaching([]subject.Grant{g}, target{g.Dir, "$SYS.>", "hears subjects of the servers" + doubt})...)
		} else if witness, ok := s.Reaches(g, "$SYS.REQ.>", "$SYS.REQ.USER.INFO"); ok {
			hits = append(hits, Hit{Grant: g, Witness: witness, Says: "asks the servers about more than this user" + doubt})
		} else if witness, ok := s.Reaches(g, "$SYS.>", "$SYS.REQ.USER.INFO"); ok {
			hits = append(hits, Hit{Grant: g, Witness: witness, Says: "can imitate the servers' events in this account" + doubt})
		}
	}
	for i := range hits {
		if s.Source == holder.Configured && !s.SystemKnown { // an unset variable names the system account
			hits[i].Severity = Warning
		}
	}
	return hits
}

func systemUsers(s *Set) (hits []Hit) {
	if !s.System {
		return nil
	}
	for g := range s.Allows(subject.Pub, subject.Sub) {
		t := target{subject.Sub, "$SYS.REQ.>", "hears requests to the servers, and can answer them before a server does"}
		if g.Entry == (subject.Entry{Pattern: ">"}) {
			t = target{g.Dir, "$SYS.>", "may " + g.Dir.Verb() + " everything in the system account"}
		}
		hits = append(hits, s.reaching([]subject.Grant{g}, t)...)
	}
	return hits
}

func mqttSubjects(s *Set) (hits []Hit) {
	for _, g := range s.server {
		if g.Pattern == ">" || !subject.Overlaps(g.Wide(), "$MQTT.>") || s.MQTTOnly && g.Dir == subject.Sub { // the server refuses such a topic filter
			continue
		}
		families := []subject.Pattern{"$MQTT.>"}
		if !begins(g, "$") { // a leading wildcard counts only where it reaches a subject that is in use
			families = []subject.Pattern{"$MQTT.msgs.>", "$MQTT.sess.>", "$MQTT.rmsgs.>", "$MQTT.out.>", "$MQTT.qos2.>", "$MQTT.sub.>", "$MQTT.JSA.>", "$MQTT.deliver.>"}
		}
		witness, ok := s.ReachesAny(g, families...)
		hits = append(hits, when(ok, Hit{Grant: g, Witness: witness,
			Says: "may " + g.Dir.Verb() + " the messages, sessions and retained messages of every MQTT client"})...)
	}
	return hits
}

// serverTrees are the subjects that servers use among themselves. Publishing is listed only where it is a power: restores and flow control
// have a random token, and the server refuses a publish on _GR_ and $GR.
var serverTrees = []struct {
	target
	inUse             string // what a leading wildcard has to reach, if that is less than the family
	system, jetStream bool   // only in the system account; only with JetStream
}{
	{target{subject.Sub, "_R_.>", "hears the answers that services of this account give to other accounts"}, "_R_.{}.{}", false, false},
	{target{subject.Pub, "_R_.>", "can answer other accounts in the place of a service, if it learns the reply subject"}, "_R_.{}.{}", false, false},
	{target{subject.Sub, "_GR_.>", "hears the answers that gateways carry to this account"}, "_GR_.{}.{}.>", false, false},
	{target{subject.Sub, "$GR.>", "hears the answers that gateways carry to this account"}, "$GR.{}.>", false, false},
	{target{subject.Sub, "$NRG.>", "hears every message of replicated streams, with cluster_traffic: owner"}, "$NRG.AE.*", false, true},
	{target{subject.Pub, "$NRG.>", "can speak in the raft groups of JetStream"}, "$NRG.AE.*", true, true},
	{target{subject.Sub, "$JSC.>", "hears the servers of a JetStream cluster, and what a lagging replica fetches"}, "$JSC.R.>", false, true},
	{target{subject.Pub, "$JSC.>", "can imitate the servers of a JetStream cluster"}, "$JSC.R.>", true, true},
	{target{subject.Sub, "$JS.M.>", "hears what mirrors of this account fetch from their streams"}, "", false, true},
	{target{subject.Sub, "$JS.S.>", "hears what streams of this account fetch from their sources"}, "", false, true},
	{target{subject.Sub, "$JS.SNAPSHOT.RESTORE.>", "hears the contents of each stream that is restored"}, "", false, true},
	{target{subject.Sub, "$JS.FC.>", "hears the flow control of other consumers"}, "", false, true},
	{target{subject.Sub, "$SYS._INBOX.>", "hears what servers answer each other"}, "", true, false},
	{target{subject.Pub, "$SYS._INBOX.>", "can answer a server in the place of another, if it learns the subject"}, "", true, false},
	{target{subject.Sub, "$SYS._INBOX_.>", "hears what servers answer each other"}, "", true, false},
}

func serverSubjects(s *Set) []Hit {
	var named, inUse []target
	for _, t := range serverTrees {
		if (s.System || !t.system) && !(t.jetStream && s.NoJetStream) {
			named, inUse = append(named, t.target), append(inUse, target{t.dir, cmp.Or(t.inUse, t.family), t.says})
		}
	}
	wild := func(g subject.Grant) bool { return begins(g, "*") || begins(g, ">") }
	return append(s.reaching(those(s.server, wild), inUse...),
		s.reaching(those(s.server, func(g subject.Grant) bool { return !wild(g) && !begins(g, subject.API) }), named...)...)
}
