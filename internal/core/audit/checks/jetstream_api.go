package checks

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// request is a grant that reaches the JetStream API.
type request struct {
	subject.Grant
	root string // "$JS.API.", or "$JS.<domain>.API."
	verb string // "" if the verb is a wildcard or unknown
}

func parseRequest(g subject.Grant) (request, bool) {
	r := request{Grant: g, root: subject.API}
	if root := jsmodel.Root(g.Pattern); root != subject.API && meansDomain(g) {
		r.root = root
	}
	if named, _ := jsmodel.Named(g.Pattern); named != nil && (r.root != subject.API || begins(g, subject.API)) {
		r.verb = named.API
	}
	return r, r.verb != "" || subject.Overlaps(g.Pattern, r.below(">"))
}

// meansDomain reports whether a grant that could be for a domain is written for one. $JS.M.> and $JS.KV.> are not.
func meansDomain(g subject.Grant) bool {
	t := g.Pattern.Tokens()
	return t[2] == "API" || t[1] != strings.ToUpper(t[1])
}

func (r request) below(tail string) subject.Pattern { return subject.Pattern(r.root + tail) }

// misshapen reports whether the grant has too many or too few tokens after its verb, so that no request matches.
func (r request) misshapen() bool {
	return r.verb != "" && !subject.Overlaps(r.Pattern, r.below(jsmodel.AllForms(r.verb)))
}

// inOwnDomain reports whether a grant names the JetStream API under the server's own domain. The server rewrites such requests to $JS.API
// before it checks permissions, so the grant never matches.
func (s *Set) inOwnDomain(g subject.Grant) bool {
	return s.Domain != "" && g.Dir == subject.Pub && begins(g, "$JS."+s.Domain+".API.")
}

// verbsReached returns one example request for each verb that a grant reaches. It accepts any number of tokens after the verb, so that A004
// finds every wildcard in a verb.
func (s *Set) verbsReached(g subject.Grant) (witnesses []string) {
	r, ok := parseRequest(subject.Allow(g.Dir, s.Admits(g)))
	if !ok {
		return nil
	}
	for _, verb := range jsmodel.APIs {
		witness, ok := s.ReachesAny(g, r.below(jsmodel.AllForms(verb.API)), r.below(verb.API+".>"), r.below(verb.API))
		if ok && verb == jsmodel.DeleteStream { // the clearest example
			witnesses = slices.Insert(witnesses, 0, witness)
		} else if ok {
			witnesses = append(witnesses, witness)
		}
	}
	return witnesses
}

// apiCall is a pattern of JetStream API requests, with the message for a grant that reaches it. In tail, {} stands for a token that no
// permission entry names, and a final {>} for the literal token ">". Only a wildcard entry can match these.
type apiCall struct{ tail, says string }

// calling returns one hit per API grant, for the first of the calls that the grant reaches.
func (s *Set) calling(calls ...apiCall) (hits []Hit) {
	for _, r := range s.requests {
		for _, c := range calls {
			if !strings.HasPrefix(c.tail, r.verb) {
				continue
			}
			if witness, ok := s.Reaches(r.Grant, r.below(string(s.family(strings.Replace(c.tail, "{>}", "{}", 1))))); ok {
				if strings.HasSuffix(c.tail, "{>}") {
					witness = endInFullWildcard(witness)
				}
				hits = append(hits, Hit{Grant: r.Grant, Witness: witness, Says: c.says})
				break
			}
		}
	}
	return hits
}

// ack is a grant of acknowledgements.
type ack struct {
	Hit
	jsmodel.Use
	forms []jsmodel.Use // all that the grant admits
}

// acks parses the acknowledgement grants. Of a grant that admits both forms, it takes the long one only if that has a name.
func (s *Set) acks() (acks []ack) {
	named := slice.Filter(s.server, func(g subject.Grant) bool { return begins(g, subject.Ack) && !s.NoJetStream })
	for _, h := range s.reaching(named, target{subject.Pub, subject.Ack + ">", ""}) {
		uses := jsmodel.Uses(&s.Permissions, h.Grant, jsmodel.Query{Effects: jsmodel.Acknowledges, Domains: []string{s.Domain}})
		if len(uses) == 0 {
			continue
		}
		use := uses[len(uses)-1]
		if use.Domain == "*" && strings.Trim(use.Stream, "0123456789*") == "" {
			use = uses[0]
		}
		acks = append(acks, ack{h, use, uses})
	}
	return acks
}
