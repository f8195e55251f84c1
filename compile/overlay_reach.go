package compile

import (
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// onlyReads reports whether a request reads a stream, and touches no consumer or configuration.
func onlyReads(r *jsmodel.Request) bool { return r.Effects == jsmodel.Reads || r == jsmodel.StreamInfo }

// configVerbs carry a whole stream configuration in the request body. That configuration can source any stream, capture any subject and
// republish anywhere, so the stream name in the subject limits nothing.
var configVerbs = slice.Filter(jsmodel.With(jsmodel.Configures), func(r *jsmodel.Request) bool { return !slices.Contains(deputyVerbs, r) })

// deputyVerbs make the server publish stored messages on any subject of the account: a direct get on its reply subject
// (measured), a snapshot on a subject in its body, a restore through its configuration. A client that can also store messages can then
// publish anything anywhere.
var deputyVerbs = []*jsmodel.Request{jsmodel.DirectGet, jsmodel.Snapshot, jsmodel.Restore}

// apiReach returns the subjects that manage or consume a stream and, if reads is set, those that read it.
func apiReach(stream string, reads bool) []subject.Pattern {
	var out []subject.Pattern
	for _, v := range jsmodel.APIs {
		if !v.NamesStream() || onlyReads(v) && !reads {
			continue
		}
		at := apiPrefix + v.API + "." + stream
		out = append(out, subject.Pattern(at), subject.Pattern(at+".>"))
	}
	return append(out, subject.Pattern(ackPrefix+stream+".>"), subject.Pattern(subject.FlowControl+stream+".>"))
}

// accountReach returns the subjects that reach every stream of an account, or beyond the account.
func accountReach() []subject.Pattern {
	out := []subject.Pattern{"$JS.*.API.>", "$JS.EVENT.>", "$SYS.>"} // advisories in $JS.EVENT quote requests
	for _, v := range jsmodel.APIs {
		if !v.NamesStream() && v != jsmodel.AccountInfo { // INFO shows only counts and limits
			out = append(out, subject.Pattern(apiPrefix+v.API), subject.Pattern(apiPrefix+v.API+".>"))
		}
	}
	return out
}
