package invariants

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// verbHolders reports API verbs that are reserved for other profiles, and rows of the permitted profiles that lack the required why:.
var verbHolders = &Kind{
	Fix: "remove the grant, or add the profile to the invariant's by: if it needs the verb",
	title: func(inv *contract.Invariant) string {
		return may("send "+some(inv.AllVerbs(), ""), inv.By) + " on " + some(inv.On, "any stream")
	},
	resolve:     func(space *grantee.Space, r *Rule) error { return r.addVerbs(space, 0, r.AllVerbs(), r.On) },
	alsoHolders: func(r *Rule) bool { return len(r.Why) > 0 },
	entry: func(j *run, r *Rule, g subject.Grant, f *Family) (string, string) {
		if !r.heldBy(j.Grantee) {
			return j.ifReached(g, f, "may send "+f.verb+", which is for "+only(r.By))
		}
		for _, id := range j.Rows[g] {
			if row := j.Contract.Row[id]; row == nil || !slices.Contains(r.Why, row.Op.Why) {
				return j.ifReached(g, f, "may send "+f.verb+" by row "+id+", which does not say that it is for "+strings.Join(r.Why, " or "))
			}
		}
		return "", ""
	},
}

var verbAliases = map[string]string{"ack": "consumer.ack", "direct-get": "stream.direct-get", "consumer.msg-next": "consumer.next"}

// addVerbs adds the API subjects of the verbs for the resources, or for any stream if there are no resources. It includes the API of a
// domain, which reaches the same streams from behind a leaf node.
func (r *Rule) addVerbs(space *grantee.Space, side int, names, resources []string) error {
	streams := []string{"*"}
	for i, id := range resources {
		stream, err := space.Scope.StreamName(id)
		if err != nil {
			return err
		}
		streams = append(streams[:i], stream)
	}
	for _, name := range names {
		verbs := contract.Verbs(cmp.Or(verbAliases[name], name))
		if len(verbs) == 0 {
			return fmt.Errorf("verb %q is not known", name)
		}
		for _, v := range verbs {
			like := Family{Dir: subject.Pub, verb: v.Name, side: side}
			for _, p := range VerbSubjects(v, streams...) {
				r.add(like, p)
				if rest, api := strings.CutPrefix(string(p), subject.API); api {
					r.add(like, subject.Pattern(subject.DomainAPI+rest))
				}
			}
		}
	}
	return nil
}

// VerbSubjects returns the subjects of a verb for the given streams. It is generous about the tokens after the stream.
func VerbSubjects(v contract.Verb, streams ...string) (patterns []subject.Pattern) {
	if v.Account {
		api := subject.Pattern(subject.API + v.API)
		return []subject.Pattern{api, api + ".>"}
	}
	for _, stream := range streams {
		if v.Name == jsmodel.ShortAck.Verb {
			patterns = append(patterns, subject.Pattern(subject.Ack+stream+".>"), subject.Pattern(subject.LongAck+stream+".>"))
		}
		for _, r := range jsmodel.APIs {
			if r.Verb != v.Name {
				continue
			}
			patterns = append(patterns, r.On(stream))
			if len(jsmodel.Forms(r.API)) > 1 {
				patterns = append(patterns, r.On(stream)+".>")
			}
		}
	}
	return patterns
}
