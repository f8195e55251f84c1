// Package jsmodel says what the requests and settings of JetStream mean, as of nats-server 2.15. Every command reads its two tables, and
// keeps only its own wording. Start in requests.go and settings.go.
//
// The tests compare both tables with the server's source, and try each row on a server.
package jsmodel

import (
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Effect is a set of things that a request does.
type Effect uint16

// The effects.
const (
	Reads        Effect = 1 << iota // gets stored messages that the requester selects
	Pulls                           // gets the next messages of an existing consumer
	Acknowledges                    // settles a message for all users of a consumer
	Delivers                        // has stored messages sent to a subject in its body
	Configures                      // has a stream's configuration as its body, which can capture any subject and copy any stream
	Deletes                         // removes stored messages
	Steers                          // changes or removes an existing consumer
	Moves                           // changes the leader or the servers of something
	Inspects                        // returns names, settings or counts
	Paces                           // lets a push consumer go on

	AnyEffect = ^Effect(0)
)

// Request is one subject form that the server answers.
type Request struct {
	Verb    string // as invariants name it, such as "consumer.create"; "" if they cannot
	API     string // the fixed tokens after $JS.API; "" outside the API
	Form    string // the subject, without $JS.API
	Effects Effect

	tokens []string // of Form
	start  string   // what Form has before its first name
}

// The names in a [Request.Form]. Each is one token, but a filter is one or more.
const (
	streamName   = "{stream}"
	consumerName = "{consumer}"
	filterName   = "{filter}"
	domainName   = "{domain}"
)

// The requests that some command has words of its own for.
var (
	CreateUnnamed  = row("consumer.create", "CONSUMER.CREATE.{stream}", Reads|Delivers|Steers)
	CreateNamed    = row("consumer.create", "CONSUMER.CREATE.{stream}.{consumer}", Reads|Delivers|Steers)
	CreateFiltered = row("consumer.create", "CONSUMER.CREATE.{stream}.{consumer}.{filter}", Reads|Delivers|Steers)
	CreateDurable  = row("consumer.create", "CONSUMER.DURABLE.CREATE.{stream}.{consumer}", Reads|Delivers|Steers)
	DeleteConsumer = row("consumer.delete", "CONSUMER.DELETE.{stream}.{consumer}", Steers)
	PauseConsumer  = row("consumer.pause", "CONSUMER.PAUSE.{stream}.{consumer}", Steers)
	ResetConsumer  = row("consumer.reset", "CONSUMER.RESET.{stream}.{consumer}", Steers)
	Next           = row("consumer.next", "CONSUMER.MSG.NEXT.{stream}.{consumer}", Pulls)
	ConsumerInfo   = row("consumer.info", "CONSUMER.INFO.{stream}.{consumer}", Inspects)
	ConsumerList   = row("consumer.list", "CONSUMER.LIST.{stream}", Inspects)
	ConsumerNames  = row("consumer.names", "CONSUMER.NAMES.{stream}", Inspects)

	Get          = row("stream.msg-get", "STREAM.MSG.GET.{stream}", Reads)
	DirectGet    = row("stream.direct-get", "DIRECT.GET.{stream}", Reads)
	DirectGetKey = row("stream.direct-get", "DIRECT.GET.{stream}.{filter}", Reads)
	Snapshot     = row("stream.snapshot", "STREAM.SNAPSHOT.{stream}", Reads|Delivers)
	Restore      = row("stream.restore", "STREAM.RESTORE.{stream}", Configures)
	CreateStream = row("stream.create", "STREAM.CREATE.{stream}", Configures)
	PurgeStream  = row("stream.purge", "STREAM.PURGE.{stream}", Deletes)
	UpdateStream = row("stream.update", "STREAM.UPDATE.{stream}", Configures|Deletes)
	DeleteStream = row("stream.delete", "STREAM.DELETE.{stream}", Deletes)
	StreamInfo   = row("stream.info", "STREAM.INFO.{stream}", Inspects)
	StreamList   = row("stream.list", "STREAM.LIST", Inspects)
	StreamNames  = row("stream.names", "STREAM.NAMES", Inspects)
	AccountInfo  = row("account.info", "INFO", Inspects)

	// An acknowledgement with the body +NXT pulls. A consumer listens to both forms, whichever it hands out.
	ShortAck = row("consumer.ack", "$JS.ACK.{stream}.{consumer}.*.*.*.*.*", Pulls|Acknowledges)
	LongAck  = row("consumer.ack", "$JS.ACK.{domain}.*.{stream}.{consumer}.*.*.*.*.>", Pulls|Acknowledges)

	ShortFlow = row("", "$JS.FC.{stream}.{consumer}.*", Paces)
	LongFlow  = row("", "$JS.FC.{domain}.*.{stream}.{consumer}.*", Paces)
)

// The requests with which some client library finds a store, and those with which it reads one.
var (
	Opening = []*Request{AccountInfo, StreamNames, StreamInfo}
	Reading = []*Request{CreateUnnamed, CreateNamed, CreateFiltered, CreateDurable, DeleteConsumer, ConsumerInfo, ConsumerNames, ConsumerList,
		Next, ShortAck, LongAck, ShortFlow, LongFlow, Get, DirectGet, DirectGetKey}
)

// Requests lists every request. Of those with one effect, the plainest example comes first.
var Requests = []*Request{
	CreateUnnamed, CreateNamed, CreateDurable, Get, DirectGet, Snapshot, CreateFiltered, DirectGetKey,
	Next, ShortAck, LongAck,
	ShortFlow, LongFlow,

	CreateStream, UpdateStream, Restore, DeleteStream, PurgeStream,
	row("stream.msg-delete", "STREAM.MSG.DELETE.{stream}", Deletes),
	row("stream.leader-stepdown", "STREAM.LEADER.STEPDOWN.{stream}", Moves),
	row("stream.peer-remove", "STREAM.PEER.REMOVE.{stream}", Moves|Deletes), // it may be the only replica
	row("stream.peer-evacuate", "STREAM.PEER.EVACUATE.{stream}", Moves),
	row("stream.cancel-move", "STREAM.CANCEL_MOVE.{stream}", Moves),

	DeleteConsumer, PauseConsumer, ResetConsumer,
	row("consumer.unpin", "CONSUMER.UNPIN.{stream}.{consumer}", Steers),
	row("consumer.leader-stepdown", "CONSUMER.LEADER.STEPDOWN.{stream}.{consumer}", Moves),
	row("consumer.peer-remove", "CONSUMER.PEER.REMOVE.{stream}.{consumer}", Moves|Steers),
	row("consumer.peer-evacuate", "CONSUMER.PEER.EVACUATE.{stream}.{consumer}", Moves),

	AccountInfo, StreamInfo, StreamNames, StreamList, ConsumerInfo, ConsumerNames, ConsumerList,

	// These are meant for the system account, and name the account that they act on, if any.
	row("account.purge", "ACCOUNT.PURGE.*", Deletes),
	row("account.stream-move", "ACCOUNT.STREAM.MOVE.*.*", Moves),
	row("account.stream-cancel-move", "ACCOUNT.STREAM.CANCEL_MOVE.*.*", Moves),
	row("meta.leader-stepdown", "META.LEADER.STEPDOWN", Moves),
	row("meta.rescue", "META.RESCUE", Moves),
	row("server.remove", "SERVER.REMOVE", Moves|Deletes),
	row("server.evacuate", "SERVER.EVACUATE", Moves),
}

// The subjects on which a stream receives what it copies. They are in the stream's account, where users can subscribe to them.
const (
	MirrorDeliveries = "$JS.M.>"
	SourceDeliveries = "$JS.S.>"
)

func row(verb, form string, effects Effect) *Request {
	r := &Request{Verb: verb, Form: form, Effects: effects, tokens: strings.Split(form, "."), start: form}
	if at := strings.IndexAny(form, "{*"); at >= 0 {
		r.start = form[:at]
	}
	if form[0] != '$' {
		r.API = strings.TrimSuffix(r.start, ".")
	}
	return r
}

// Does reports whether the request has one of the effects.
func (r *Request) Does(effects Effect) bool { return r.Effects&effects != 0 }

// NamesStream reports whether the subject names a stream of the requester's account.
func (r *Request) NamesStream() bool { return strings.Contains(r.Form, streamName) }

// NamesConsumer reports whether the subject names a consumer.
func (r *Request) NamesConsumer() bool { return strings.Contains(r.Form, consumerName) }

// NamesFilter reports whether the subject limits the request to some stored subjects.
func (r *Request) NamesFilter() bool { return strings.HasSuffix(r.Form, filterName) }

// InAccount reports whether the stream or consumer itself answers, in its own account. The servers answer every other request in the
// system account.
func (r *Request) InAccount() bool { return r.API == "" || r.API == DirectGet.API || r == Next }

// Fill puts names into the form, in their order: stream, consumer, filter. Those that are left out become wildcards.
func (r *Request) Fill(names ...string) string {
	tokens := append(make([]string, 0, 16), r.tokens...)
	for i, token := range tokens {
		switch {
		case token[0] != '{':
		case token != domainName && len(names) > 0:
			tokens[i] = names[0]
			names = names[1:]
		case token == filterName:
			tokens[i] = ">"
		default:
			tokens[i] = "*"
		}
	}
	return strings.Join(tokens, ".")
}

// On returns the subjects of the request for some names, as [Request.Fill] takes them.
func (r *Request) On(names ...string) subject.Pattern { return r.Below(subject.API, names...) }

// Below is [Request.On] for the API with another root, such as that of a domain.
func (r *Request) Below(root string, names ...string) subject.Pattern {
	if r.API == "" {
		root = ""
	}
	return subject.Pattern(root + r.Fill(names...))
}

// With returns the requests that have one of the effects.
func With(effects Effect) []*Request {
	return slice.Filter(Requests, func(r *Request) bool { return r.Does(effects) })
}

var byAPI = slice.Group(slice.Filter(Requests, func(r *Request) bool { return r.API != "" }), func(r *Request) string { return r.API })

// APIs has the shortest request of each [Request.API], sorted by that. Its other forms have the same effects.
var APIs = slice.Map(sorted.Values(byAPI), func(forms []*Request) *Request { return forms[0] })

// Forms returns the requests with a [Request.API], the shortest first.
func Forms(api string) []*Request { return byAPI[api] }

// AllForms returns one pattern, without the root, for all requests with a known [Request.API].
func AllForms(api string) string {
	if forms := byAPI[api]; len(forms) == 1 {
		return forms[0].Fill()
	}
	return api + ".>"
}
