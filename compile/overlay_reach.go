package compile

import (
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// readVerbs are the API verbs that only read, and touch no consumer or configuration.
var readVerbs = map[string]bool{"DIRECT.GET": true, "STREAM.MSG.GET": true, "STREAM.INFO": true}

// configVerbs carry a whole stream configuration in the request body. That configuration can source any stream, capture any subject and
// republish anywhere, so the stream name in the subject limits nothing.
var configVerbs = []string{"STREAM.CREATE", "STREAM.UPDATE"}

// deputyVerbs make the server publish stored messages on any subject of the account: a direct get on its reply subject
// (measured), a snapshot on a subject in its body, a restore through its configuration. A client that can also store messages can then
// publish anything anywhere.
var deputyVerbs = []string{"DIRECT.GET", "STREAM.SNAPSHOT", "STREAM.RESTORE"}

// apiReach returns the subjects that manage or consume a stream and, if reads is set, those that read it.
func apiReach(stream string, reads bool) []subject.Pattern {
	var out []subject.Pattern
	for _, v := range contract.APIVerbs() {
		if v.Account || readVerbs[v.API] && !reads {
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
	for _, v := range contract.APIVerbs() {
		if v.Account && v.API != "INFO" { // INFO shows only counts and limits
			out = append(out, subject.Pattern(apiPrefix+v.API), subject.Pattern(apiPrefix+v.API+".>"))
		}
	}
	return out
}
