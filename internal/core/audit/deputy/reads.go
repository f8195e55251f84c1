package deputy

import (
	"cmp"
	"iter"
	"strings"

	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Read is a way to get messages out of a stream through the JetStream API.
type Read struct {
	How      string          // a description, such as "get messages"
	Filter   subject.Pattern // the stored subjects that can be read this way
	Usual    bool            // ordinary client calls read this way
	Consumer string          // the consumer of a pull: a name or a wildcard. That consumer's own filter applies too.
}

// readRequests lists the API requests that read messages. The stream name goes between verb and tail. A final ">" is a filter.
var readRequests = []struct{ verb, tail, how string }{
	{"CONSUMER.CREATE.", "", "create a consumer"},
	{"CONSUMER.CREATE.", ".*", "create a consumer"},
	{"CONSUMER.DURABLE.CREATE.", ".*", "create a consumer"},
	{"STREAM.MSG.GET.", "", "get messages"},
	{"DIRECT.GET.", "", "get messages"},
	{"STREAM.SNAPSHOT.", "", "take a snapshot"},
	{"CONSUMER.CREATE.", ".*.>", "create a consumer"},
	{"DIRECT.GET.", ".>", "get messages"},
	{pullVerb, ".*", "pull from a consumer"},
}

const pullVerb = "CONSUMER.MSG.NEXT."

// Reader finds the ways to read one stream.
type Reader struct {
	Requests []subject.Pattern // one pattern per element of readRequests
	starts   []string          // what each pattern has before its first wildcard
}

// NewReader takes the prefix of the API, such as "$JS.API.", and the name of a stream or "*".
func NewReader(api, stream string) (r Reader) {
	for _, request := range readRequests {
		p := subject.Pattern(api + request.verb + stream + request.tail)
		r.Requests, r.starts = append(r.Requests, p), append(r.starts, literalStart(p))
	}
	return r
}

func literalStart(p subject.Pattern) string {
	start, _, _ := strings.Cut(string(p), "*")
	return strings.TrimSuffix(start, ">")
}

// reached yields the requests that a grant admits, each with its index. Most grants admit none, which their first bytes show.
func (r Reader) reached(may *subject.Permissions, g subject.Grant) iter.Seq2[int, subject.Pattern] {
	return func(yield func(int, subject.Pattern) bool) {
		granted := literalStart(g.Pattern)
		for i, start := range r.starts {
			n := min(len(start), len(granted))
			if start[:n] == granted[:n] && may.CanReach(g, r.Requests[i]) && !yield(i, r.Requests[i]) {
				return
			}
		}
	}
}

// Reads lists the ways in which one publish grant can read the stream.
func (r Reader) Reads(may *subject.Permissions, g subject.Grant) (reads []Read) {
	for i, requests := range r.reached(may, g) {
		granted, _ := subject.Intersect(g.Pattern, requests)
		last := strings.Join(granted.Tokens()[requests.NumTokens()-1:], ".")
		switch kind := readRequests[i]; {
		case kind.verb == pullVerb:
			reads = append(reads, Read{kind.how, ">", true, last})
		case strings.HasSuffix(kind.tail, ">"):
			// The server matches the request as text, so a grant that ends in "*" also admits the filter that ends in ">".
			filter := subject.Pattern(last)
			reads = append(reads, Read{kind.how, filter, true, ""}, Read{kind.how, subject.Widen(filter), false, ""})
		default:
			reads = append(reads, Read{kind.how, ">", true, ""})
		}
	}
	return reads
}

// Streams returns the streams that a publish grant can read. r must be a Reader for "*". In the result, "*" means any stream that no deny
// names.
func (r Reader) Streams(may *subject.Permissions, g subject.Grant) (names []string) {
	for i, requests := range r.reached(may, g) {
		at := requests.NumTokens() - 1 - strings.Count(readRequests[i].tail, ".")
		names = Union(names, cmp.Or(literalAt(requests, at), literalAt(g.Pattern, at), "*"))
	}
	return names
}

// literalAt returns token i of a pattern, or "" if a wildcard stands for it.
func literalAt(p subject.Pattern, i int) string {
	for token := range strings.SplitSeq(string(p), ".") {
		if i == 0 && token != "*" && token != ">" {
			return token
		}
		i--
	}
	return ""
}

// Configuring returns the requests that configure a stream. Their body can make it capture any subject or copy any other stream.
func Configuring(api string) []subject.Pattern {
	prefix := subject.Pattern(api)
	return []subject.Pattern{prefix + "STREAM.CREATE.*", prefix + "STREAM.UPDATE.*", prefix + "STREAM.RESTORE.*"}
}
