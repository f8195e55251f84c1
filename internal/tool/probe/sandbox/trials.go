package sandbox

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/probe"
)

// trial is an experiment that uses a grant and checks the result.
type trial struct {
	form    string   // the target of the grant: an API verb, a system request, or one of the forms below
	actions []string // the contract.ProbeActions that a success demonstrates
	effect  bool     // the grant's intended effect, which is tried for every grant
	run     func(*scene)
}

// The forms that are not requests.
const (
	captured   = "a publish that a stream stores"
	published  = "any publish"
	subscribed = "any subscription"
)

func trials() []trial {
	all := []trial{{captured, []string{contract.ActionStore}, true, (*scene).storeMessage},
		{"STREAM.SNAPSHOT", []string{contract.DeputySnapshot, contract.VerbStreamRead}, true, (*scene).redirectDelivery}}
	add := func(action string, run func(*scene), forms ...string) {
		for _, form := range forms {
			all = append(all, trial{form: form, actions: []string{action}, run: run})
		}
	}
	checks := verbChecks()
	for _, v := range append(contract.APIVerbs(), contract.Verbs("consumer.ack")...) {
		form := cmp.Or(v.API, probe.Ack)
		if check := checks[form]; check != nil {
			all = append(all, trial{form, []string{v.Name, v.Group}, true, func(s *scene) { s.prepare(); check(s) }})
			if v.Group != contract.VerbConsumerUse && form != "DIRECT.GET" {
				add(contract.DeputyAPI, (*scene).redirectAnswer, form)
			}
		}
	}
	system := []string{probe.UserInfo, "$SYS.REQ.ACCOUNT.PING.CONNZ"}
	for _, kind := range []string{"VARZ", "CONNZ", "JSZ", "ACCOUNTZ", "GATEWAYZ", "LEAFZ", "ROUTEZ", "STATSZ"} {
		system = append(system, "$SYS.REQ.SERVER.PING."+kind)
	}
	for _, form := range system {
		all = append(all, trial{form, []string{contract.ActionServerState}, true, (*scene).serverState})
		add(contract.DeputySystem, (*scene).redirectAnswer, form)
	}
	residualTrials(add)
	return all
}

func residualTrials(add func(action string, run func(*scene), forms ...string)) {
	add(contract.DeputyAck, (*scene).redirectAck, captured)
	add(contract.DeputyPayload, (*scene).redirectAnswer, "DIRECT.GET")
	add(contract.DeputyStatus, (*scene).redirectStatus, "CONSUMER.MSG.NEXT")
	add(contract.DeputyStored, (*scene).redirectAnswer, "CONSUMER.MSG.NEXT")
	add(contract.DeputyStored, (*scene).redirectDelivery, "CONSUMER.CREATE", "CONSUMER.DURABLE.CREATE")
	add(contract.DeputyConfig, (*scene).republish, "STREAM.CREATE", "STREAM.UPDATE")
	add(contract.DeputySchedule, (*scene).schedule, captured)
	add(contract.ActionOverwrite, (*scene).overwrite, captured)
	add(contract.ActionDuplicate, (*scene).takeMessageID, captured)
	add(contract.ActionLastID, (*scene).learnMessageID, captured)
	add(contract.ActionWildcard, (*scene).storeWildcard, captured)
	add(contract.ActionAnyFilter, (*scene).anyFilter, "CONSUMER.CREATE", "CONSUMER.DURABLE.CREATE")
	add(contract.ActionAnyConsumer, (*scene).anyConsumer, "CONSUMER.DELETE", "CONSUMER.MSG.NEXT", probe.Ack)
	add(contract.ActionDeliver, func(s *scene) { s.passes(s.conn, s.admin) }, published)
	add(contract.ActionReceive, func(s *scene) { s.passes(s.admin, s.conn) }, subscribed)
}

// scenes yields the wanted trials that a grant allows, each once for every store that it applies to.
func (s *session) scenes(g subject.Grant, wanted func(trial) bool) iter.Seq[*scene] {
	return func(yield func(*scene) bool) {
		for _, t := range s.trials {
			if !wanted(t) || (g.Dir == subject.Sub) != (t.form == subscribed) {
				continue
			}
			stores := s.stores
			if storeless(t.form) != "" {
				stores = []*store{nil}
			}
			for _, st := range stores {
				sc := &scene{session: s, trial: t, grant: g, store: st}
				if sc.bind() && !yield(sc) {
					return
				}
			}
		}
	}
}

// storeless returns the subject pattern of a form that needs no stream, or "".
func storeless(form string) subject.Pattern {
	switch {
	case form == published, form == subscribed:
		return ">"
	case form == "INFO", form == "STREAM.NAMES", form == "STREAM.LIST":
		return subject.Pattern(subject.API + form)
	case strings.HasPrefix(form, "$SYS."):
		return subject.Pattern(form)
	}
	return ""
}

// bind chooses the subject, consumer and filter of a scene. It reports false if the grant allows no subject that the trial needs.
func (s *scene) bind() (ok bool) {
	may, form := &s.user.Expected, s.trial.form
	if s.store == nil {
		s.subject, ok = may.Reaches(s.grant, storeless(form))
		return ok
	}
	s.call = probe.Call{Stream: s.store.name, Seq: 1}
	if form == captured {
		s.subject, ok = may.ReachesAny(s.grant, s.store.captures...)
		s.stored = s.subject
		return ok
	}
	s.call.Verb = form
	filters, fallback := []subject.Pattern{">"}, "_PROBE.data"
	if len(s.store.captures) > 0 {
		filters, fallback = s.store.captures, s.store.captures[0].Witness()
	}
	ok = form != "DIRECT.GET" || s.store.config["allow_direct"] == true
	ok = ok && (slices.ContainsFunc(filters, func(f subject.Pattern) bool { return s.bindCall("*", string(f)) }) ||
		s.bindCall("*", "") || form == "CONSUMER.CREATE" && s.bindCall("", ""))
	if ok {
		s.stored = cmp.Or(s.call.Filter, fallback)
		s.call.Config = s.store.configJSON(s.stored, resources.Config{"description": payload})
	}
	return ok
}

// bindCall tries one shape of the request, and reads the consumer and filter back from the subject that the grant allows.
func (s *scene) bindCall(consumer, filter string) (ok bool) {
	c := s.call
	c.Consumer, c.Filter = consumer, filter
	if s.subject, ok = s.user.Expected.Reaches(s.grant, subject.Pattern(c.Subject())); !ok {
		return false
	}
	if c.Verb == probe.Ack {
		s.call.Consumer = strings.Split(s.subject, ".")[3]
		return true
	}
	s.call.Filter = strings.TrimPrefix(s.subject[len(s.call.Subject()):], ".")
	if c.OnConsumer() {
		s.call.Consumer, s.call.Filter, _ = strings.Cut(s.call.Filter, ".")
	}
	return true
}
