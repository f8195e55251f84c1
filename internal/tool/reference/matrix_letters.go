package reference

import (
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// The two columns that are not resources: subjects that no stream stores, and requests that the broker answers itself.
const (
	coreColumn   = "core"
	brokerColumn = "broker"
)

// operations lists the letters of the matrix and their meanings, in the order used in a cell.
var operations = []struct {
	letter byte
	means  string
}{
	{'w', "write: publish what is stored, or put a key"}, {'p', "publish what no stream stores"}, {'s', "subscribe"},
	{'q', "subscribe in a queue group only"},
	{'g', "get by body, from the leader"}, {'d', "get directly, by subject"},
	{'c', "create a consumer"}, {'i', "a consumer's state"}, {'l', "list consumers"}, {'n', "pull"}, {'a', "acknowledge"}, {'x', "delete a consumer"},
	{'C', "create the stream"}, {'I', "its state"}, {'U', "update it"}, {'D', "delete it"}, {'P', "purge it"},
	{'r', "ask the broker: account state, flow control, the system account"},
}

// requests maps the API subjects that act on a stream to their letters.
var requests = []struct {
	subject subject.Pattern
	stream  int // index of the token that names the stream
	letter  byte
}{
	{"$JS.API.STREAM.CREATE.*", 4, 'C'}, {"$JS.API.STREAM.INFO.*", 4, 'I'}, {"$JS.API.STREAM.UPDATE.*", 4, 'U'},
	{"$JS.API.STREAM.DELETE.*", 4, 'D'}, {"$JS.API.STREAM.PURGE.*", 4, 'P'}, {"$JS.API.STREAM.MSG.GET.*", 5, 'g'},
	{"$JS.API.DIRECT.GET.*", 4, 'd'}, {"$JS.API.DIRECT.GET.*.>", 4, 'd'},
	{"$JS.API.CONSUMER.CREATE.*", 4, 'c'}, {"$JS.API.CONSUMER.CREATE.*.>", 4, 'c'}, {"$JS.API.CONSUMER.DURABLE.CREATE.*.>", 5, 'c'},
	{"$JS.API.CONSUMER.INFO.*.>", 4, 'i'}, {"$JS.API.CONSUMER.LIST.*", 4, 'l'}, {"$JS.API.CONSUMER.NAMES.*", 4, 'l'},
	{"$JS.API.CONSUMER.MSG.NEXT.*.>", 5, 'n'}, {"$JS.API.CONSUMER.DELETE.*.>", 4, 'x'}, {"$JS.ACK.*.>", 2, 'a'},
}

// stores holds a contract's streams and buckets, with the names that they have in the sample space.
type stores struct {
	streams  map[string]string // resource ids by stream name
	captured []captured
}

// captured is a pattern of subjects that a resource stores.
type captured struct {
	resource string
	subjects subject.Pattern
}

func storesOf(c *contract.Contract) (*stores, error) {
	t, _ := c.Topology("")
	space := compile.SampleText(c.Grammars[compile.SpaceParam], 0)
	scope, err := compile.NewScope(c, t, nil, compile.Input{Values: map[string]any{compile.SpaceParam: space}})
	if err != nil {
		return nil, err
	}
	out := &stores{streams: map[string]string{}}
	for _, r := range sorted.Values(c.Resources) {
		stream, err := scope.StreamName(r.ID)
		if err != nil {
			return nil, err
		}
		out.streams[stream] = r.ID
		if r.Bucket {
			out.captured = append(out.captured, captured{r.ID, subject.Pattern("$KV." + strings.TrimPrefix(stream, "KV_") + ".>")})
		}
		for _, template := range r.Subjects {
			text, err := scope.Text(template)
			if err != nil {
				return nil, err
			}
			out.captured = append(out.captured, captured{r.ID, subject.Pattern(text)})
		}
	}
	return out, nil
}

// reachedBy maps each column that a grant reaches to the letters of its operations there.
func (s *stores) reachedBy(g *compile.Grant) map[string]string {
	out := map[string]string{}
	letter := "w"
	if g.Dir == compile.Sub {
		letter = "s"
	}
	for _, c := range s.captured {
		if subject.Overlaps(g.Entry.Pattern, c.subjects) {
			out[c.resource] = letter
		}
	}
	if g.Dir == compile.Pub {
		s.requested(g.Entry.Pattern, out)
	}
	if len(out) == 0 {
		column, letter := outside(g)
		out[column] = letter
	}
	return out
}

// requested adds the letters of the API requests that publishing on p allows.
func (s *stores) requested(p subject.Pattern, out map[string]string) {
	for _, r := range requests {
		both, ok := subject.Intersect(p, r.subject)
		if !ok {
			continue
		}
		for stream, resource := range s.streams {
			if subject.Pattern(both.Tokens()[r.stream]).Matches(stream) {
				out[resource] += string(r.letter)
			}
		}
	}
}

// outside returns the column and letter of a grant that reaches no resource.
func outside(g *compile.Grant) (column, letter string) {
	publish, broker := g.Dir == compile.Pub, strings.HasPrefix(string(g.Entry.Pattern), "$")
	switch {
	case g.Entry.Queue != "":
		return coreColumn, "q"
	case broker && publish:
		return brokerColumn, "r"
	case broker:
		return brokerColumn, "s"
	case publish:
		return coreColumn, "p"
	}
	return coreColumn, "s"
}
