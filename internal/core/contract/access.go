package contract

import (
	"fmt"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/slice"
)

// Access is what a server lets a user do, with defaults and scopes resolved. The lists are sorted, and an empty allow list allows all.
type Access struct {
	Publish, Subscribe Subjects
	Responses          bool
	ResponseLimits     ResponseLimits
	Roles              []string // the settings of the server that name the user, such as auth_users or mqtt.no_auth_user
	Terms
}

// Subjects are the permissions in one direction. An entry for subscribing may end in a space and a queue group.
type Subjects struct{ Allow, Deny []string }

// ResponseLimits are the count and the time of allow_responses. Zero is the server's default, and -1 is no limit.
type ResponseLimits struct {
	MaxMsgs int
	Expires time.Duration
}

// ResponseTime is the server's default for [ResponseLimits.Expires].
const ResponseTime = 2 * time.Minute

// Normal returns the limits with one spelling for the defaults, and one for no limit.
func (l ResponseLimits) Normal() ResponseLimits {
	if l.MaxMsgs == 1 {
		l.MaxMsgs = 0
	}
	if l.Expires == ResponseTime {
		l.Expires = 0
	}
	return ResponseLimits{max(l.MaxMsgs, -1), max(l.Expires, -1)}
}

// String returns the value of allow_responses in a policy.
func (l ResponseLimits) String() string {
	var fields []string
	if l.MaxMsgs != 0 {
		fields = append(fields, fmt.Sprint("max: ", l.MaxMsgs))
	}
	switch {
	case l.Expires < 0:
		fields = append(fields, "expires: "+Never)
	case l.Expires > 0:
		fields = append(fields, "expires: "+l.Expires.String())
	case fields == nil:
		return "true"
	}
	return "{" + strings.Join(fields, ", ") + "}"
}

// Fields returns the access as a policy writes it, as "KEY: VALUE". scalar quotes a text.
func (a Access) Fields(scalar func(string) string) []string {
	list := func(to []string, key string, texts []string) []string {
		if len(texts) == 0 {
			return to
		}
		return append(to, key+": ["+strings.Join(slice.Map(texts, scalar), ", ")+"]")
	}
	var fields []string
	direction := func(key string, s Subjects) {
		if lists := list(list(nil, "allow", s.Allow), "deny", s.Deny); lists != nil {
			fields = append(fields, key+": {"+strings.Join(lists, ", ")+"}")
		}
	}
	direction("publish", a.Publish)
	direction("subscribe", a.Subscribe)
	if a.Responses {
		fields = append(fields, "allow_responses: "+a.ResponseLimits.String())
	}
	for _, term := range a.List() {
		if term.IsList {
			fields = list(fields, term.Key, term.Values)
		} else if term.Values != nil {
			fields = append(fields, term.Key+": "+term.Values[0])
		}
	}
	return list(fields, "named_in", a.Roles)
}
