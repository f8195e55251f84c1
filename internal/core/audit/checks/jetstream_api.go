package checks

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// apiArgs has, for each verb of the JetStream API, the pattern of the tokens that follow it (nats-server 2.15 jetstream_api.go).
var apiArgs = func() map[string]string {
	args := map[string]string{
		"DIRECT.GET": ".>", "CONSUMER.CREATE": ".>", "CONSUMER.LIST": ".*", "CONSUMER.NAMES": ".*",
		"ACCOUNT.PURGE": ".*", "ACCOUNT.STREAM.MOVE": ".*.*", "ACCOUNT.STREAM.CANCEL_MOVE": ".*.*",
	}
	for _, v := range contract.APIVerbs() {
		switch {
		case args[v.API] != "":
		case v.Account:
			args[v.API] = ""
		case strings.HasPrefix(v.API, "CONSUMER."):
			args[v.API] = ".*.*"
		default:
			args[v.API] = ".*"
		}
	}
	return args
}()

// apiVerbs lists all verbs. STREAM.DELETE comes first, because it is the clearest example for a grant that reaches many verbs.
var apiVerbs = append([]string{"STREAM.DELETE"},
	slices.DeleteFunc(sorted.Keys(apiArgs), func(verb string) bool { return verb == "STREAM.DELETE" })...)

// request is a grant that reaches the JetStream API.
type request struct {
	subject.Grant
	root string // "$JS.API.", or "$JS.<domain>.API."
	verb string // "" if the verb is a wildcard or unknown
}

func parseRequest(g subject.Grant) (request, bool) {
	r := request{Grant: g, root: subject.API}
	if !begins(g, subject.API) {
		if t := g.Pattern.Tokens(); len(t) > 3 && (t[0] == "$JS" || t[0] == "*") && t[1] != "API" && t[2] == "API" {
			r.root = t[0] + "." + t[1] + ".API."
		} else {
			return r, subject.Overlaps(g.Pattern, subject.API+">")
		}
	}
	rest := string(g.Pattern[len(r.root):]) + "."
	for end, tokens := 0, 0; end < len(rest) && tokens < 3 && r.verb == ""; end, tokens = end+1, tokens+1 { // a verb has at most 3 tokens
		end += strings.IndexByte(rest[end:], '.')
		if _, known := apiArgs[rest[:end]]; known {
			r.verb = rest[:end]
		}
	}
	return r, true
}

func (r request) below(tail string) subject.Pattern { return subject.Pattern(r.root + tail) }

// misshapen reports whether the grant has too many or too few tokens after its verb, so that no request matches.
func (r request) misshapen() bool {
	return r.verb != "" && !subject.Overlaps(r.Pattern, r.below(r.verb+apiArgs[r.verb]))
}

// inOwnDomain reports whether a grant names the JetStream API under the server's own domain. The server rewrites such requests to $JS.API
// before it checks permissions, so the grant never matches.
func (s *Set) inOwnDomain(g subject.Grant) bool {
	return s.Domain != "" && g.Dir == subject.Pub && begins(g, "$JS."+s.Domain+".API.")
}

// verbsReached returns one example request for each verb that a grant reaches. It accepts any number of tokens after the verb, so that A004
// finds every wildcard in a verb.
func (s *Set) verbsReached(g subject.Grant) (witnesses []string) {
	if r, ok := parseRequest(subject.Allow(g.Dir, s.Admits(g))); ok {
		for _, verb := range apiVerbs {
			if witness, ok := s.ReachesAny(g, r.below(verb+apiArgs[verb]), r.below(verb+".>"), r.below(verb)); ok {
				witnesses = append(witnesses, witness)
			}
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

// ack is a grant of acknowledgements. stream and consumer are "*" if the grant has a wildcard there.
type ack struct {
	Hit
	domain, stream, consumer string // the domain is "" in the short form
}

// acks parses the acknowledgement grants. It assumes the short subject form unless only the long form fits.
func (s *Set) acks() (acks []ack) {
	named := slice.Filter(s.server, func(g subject.Grant) bool { return begins(g, subject.Ack) && !s.NoJetStream && !ackTooShort(g) })
	for _, h := range s.reaching(named, target{subject.Pub, subject.Ack + ">", ""}) {
		a, t := ack{Hit: h}, h.Grant.Pattern.Tokens()
		if t[2] == subject.NoDomain || len(t) > 5 && strings.Trim(t[4], "0123456789*") != "" {
			a.domain, t = t[2], t[2:]
		}
		t = append(slices.DeleteFunc(t, func(token string) bool { return token == ">" }), "*", "*", "*")
		a.stream, a.consumer = t[2], t[3]
		acks = append(acks, a)
	}
	return acks
}

// ackTooShort reports whether a grant below $JS.ACK ends before the nine tokens of an acknowledgement.
func ackTooShort(g subject.Grant) bool {
	return !subject.Overlaps(g.Pattern, subject.Ack+"*.*.*.*.*.*.>")
}
