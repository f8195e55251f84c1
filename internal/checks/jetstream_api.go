package checks

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/subject"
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

// apiVerbs has STREAM.DELETE first: it is the plainest witness of a grant that reaches many.
var apiVerbs = append([]string{"STREAM.DELETE"},
	slices.DeleteFunc(contract.SortedKeys(apiArgs), func(verb string) bool { return verb == "STREAM.DELETE" })...)

// request is a grant that reaches the JetStream API.
type request struct {
	subject.Grant
	root string // "$JS.API.", or "$JS.<domain>.API."
	verb string // "" where the grant leaves it open or names an unknown one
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
	for end, tokens := 0, 0; end < len(rest) && tokens < 3 && r.verb == ""; end, tokens = end+1, tokens+1 { // no verb has more
		end += strings.IndexByte(rest[end:], '.')
		if _, known := apiArgs[rest[:end]]; known {
			r.verb = rest[:end]
		}
	}
	return r, true
}

func (r request) below(tail string) subject.Pattern { return subject.Pattern(r.root + tail) }

// misshapen reports whether the grant names a verb with too many or too few tokens behind it, so that no request matches.
func (r request) misshapen() bool {
	return r.verb != "" && !subject.Overlaps(r.Pattern, r.below(r.verb+apiArgs[r.verb]))
}

// inOwnDomain reports whether a grant names the API of its own server's domain. The server maps such requests to $JS.API before it
// checks permissions, so the grant matches none.
func (s *Set) inOwnDomain(g subject.Grant) bool {
	return s.Domain != "" && g.Dir == subject.Pub && begins(g, "$JS."+s.Domain+".API.")
}

// verbsReached returns one request of each verb that a grant reaches, with any number of tokens: a wildcard in the verb is A004.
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

// apiCall is a family of requests below the root of the API, and what it lets a user do. {} is a token that no entry names, and a final
// {>} is the token ">" itself: both are admitted by a wildcard alone.
type apiCall struct{ tail, says string }

// calling reports each request with the first of the calls that it reaches.
func (s *Set) calling(calls ...apiCall) (hits []Hit) {
	for _, r := range s.requests {
		for _, c := range calls {
			if !strings.HasPrefix(c.tail, r.verb) {
				continue
			}
			if witness, ok := s.Reaches(r.Grant, r.below(string(s.family(strings.Replace(c.tail, "{>}", "{}", 1))))); ok {
				if strings.HasSuffix(c.tail, "{>}") {
					witness = endInRest(witness)
				}
				hits = append(hits, Hit{Grant: r.Grant, Witness: witness, Says: c.says})
				break
			}
		}
	}
	return hits
}

// ack is a grant of acknowledgements. Stream and consumer are "*" where it leaves them open.
type ack struct {
	Hit
	domain, stream, consumer string // the domain is "" in the short form
}

// acks reads the acknowledgement grants, in the short form unless only the long one fits.
func (s *Set) acks() (acks []ack) {
	named := those(s.server, func(g subject.Grant) bool { return begins(g, subject.Ack) && !s.NoJetStream && !ackTooShort(g) })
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
