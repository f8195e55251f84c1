package contract

import (
	"cmp"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
)

// Verb groups. An invariant can name a group in place of all its verbs.
const (
	VerbAny            = "any"             // every verb of the JetStream API that names a stream, and acknowledgements
	VerbStreamManage   = "stream.manage"   // creates, changes, empties, moves or deletes a stream or what it stores
	VerbStreamRead     = "stream.read"     // reads stored messages without a consumer
	VerbConsumerManage = "consumer.manage" // creates, changes, moves or deletes a consumer
	VerbConsumerUse    = "consumer.use"    // pulls messages from a consumer and acknowledges them
	VerbMetadata       = "metadata"        // reads information about streams and consumers
	VerbAccountManage  = "account.manage"  // acts on a whole account, or beyond it
)

// Verb is one API verb as invariants name it.
type Verb struct {
	Name    string
	API     string // below "$JS.API."; "" for acknowledgements, which have a prefix of their own
	Account bool   // the verb names no stream; it concerns a whole account or more
	Group   string
}

// verbs has each verb once, sorted by name.
var verbs = func() []Verb {
	byName := map[string]Verb{}
	for _, r := range jsmodel.Requests {
		if r.Verb != "" {
			byName[r.Verb] = cmp.Or(byName[r.Verb], verbOf(r))
		}
	}
	return sorted.Values(byName)
}()

func verbOf(r *jsmodel.Request) Verb {
	v := Verb{Name: r.Verb, API: r.API, Account: !r.NamesStream()}
	switch {
	case r.Does(jsmodel.Inspects):
		v.Group = VerbMetadata
	case v.Account:
		v.Group = VerbAccountManage
	case r.Does(jsmodel.Pulls):
		v.Group = VerbConsumerUse
	case r.Does(jsmodel.Steers) || r.NamesConsumer():
		v.Group = VerbConsumerManage
	case r.Does(jsmodel.Reads):
		v.Group = VerbStreamRead
	default:
		v.Group = VerbStreamManage
	}
	return v
}

// APIVerbs returns the verbs sorted by API subject. It includes the legacy durable create and omits acknowledgements. In a request, the
// stream's name follows the subject of a verb that acts on a stream.
func APIVerbs() []Verb { return slice.Map(jsmodel.APIs, verbOf) }

// Verbs returns the named verb, or the verbs of the named group. It returns nil for an unknown name.
func Verbs(name string) []Verb {
	return slice.Filter(verbs, func(v Verb) bool { return v.Name == name || v.Group == name || name == VerbAny && !v.Account })
}

// VerbNames lists the names of all verbs and groups, sorted.
func VerbNames() []string {
	out := []string{VerbAny, VerbStreamManage, VerbStreamRead, VerbConsumerManage, VerbConsumerUse, VerbMetadata, VerbAccountManage}
	for _, v := range verbs {
		out = append(out, v.Name)
	}
	slices.Sort(out)
	return out
}
