// Package deputy computes what a user can make the server publish. Permissions do not restrict the reply subject of a request or a delivery
// subject in its body. The server publishes there with its own authority, which makes it a confused deputy. Start at [Stores.Powers] in
// powers.go.
package deputy

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Power is one kind of message that a user can make the server publish, by using one of the user's publish grants.
type Power struct {
	Class   string // one of the contract.Deputy constants
	Account string // the account in which the server publishes
	Grant   subject.Grant
	Request string // an example request that uses the power
	*Reach
}

// Forges returns a subject on which the user can store bytes that the direct get of p then sends anywhere. With no_hdr they arrive without
// any header, so no receiver can tell them from a publish. Only buckets are considered, because their name gives their subjects.
func (p Power) Forges(may *subject.Permissions) (stored string, ok bool) {
	_, rest, isGet := strings.Cut(string(p.Grant.Pattern), "DIRECT.GET.KV_")
	if !isGet || p.Class != contract.DeputyPayload {
		return "", false
	}
	bucket, keys, _ := strings.Cut(rest, ".")
	if keys == "" || keys == ">" {
		keys = "$KV." + bucket + ".>"
	}
	return may.MaySome(subject.Pub, subject.Pattern(keys))
}

// verb is a request of the JetStream API with the classes of messages that it makes the server publish.
type verb struct {
	prefix  string
	forms   []subject.Pattern // patterns in the account's API and in a domain's; in the first, ">" starts at the stream name
	classes []string
}

var verbs = func() (list []verb) {
	special := map[string][]string{
		"CONSUMER.MSG.NEXT":       {contract.DeputyStatus, contract.DeputyStored},
		"DIRECT.GET":              {contract.DeputyPayload},
		"CONSUMER.CREATE":         {contract.DeputyAPI, contract.DeputyStored}, // the body chooses a delivery subject
		"CONSUMER.DURABLE.CREATE": {contract.DeputyAPI, contract.DeputyStored},
		"STREAM.SNAPSHOT":         {contract.DeputyAPI, contract.DeputySnapshot},
		"STREAM.CREATE":           {contract.DeputyAPI, contract.DeputyConfig}, // the body chooses sources and a republish
		"STREAM.UPDATE":           {contract.DeputyAPI, contract.DeputyConfig},
		"STREAM.RESTORE":          {contract.DeputyAPI, contract.DeputyConfig},
	}
	for _, api := range contract.APIVerbs() {
		own, domain := subject.Pattern(subject.API+api.API), subject.Pattern(subject.DomainAPI+api.API)
		v := verb{string(own), []subject.Pattern{own + ".>", own, domain + ".>", domain}, special[api.API]}
		if v.classes == nil {
			v.classes = []string{contract.DeputyAPI}
		}
		list = append(list, v)
	}
	return append(list, verb{subject.Ack, []subject.Pattern{subject.Ack + ">"}, special["CONSUMER.MSG.NEXT"]})
}()

// userRequests are the system requests that the server answers in any account.
var userRequests = []subject.Pattern{"$SYS.REQ.USER.INFO", "$SYS.REQ.ACCOUNT.PING.CONNZ", "$SYS.REQ.ACCOUNT.PING.STATZ", "$SYS.REQ.SERVER.PING.CONNZ"}

// Powers returns the powers of one publish grant of a user in an account.
func (all *Stores) Powers(may *subject.Permissions, g subject.Grant, account string) []Power {
	powers := all.Requests(may, g, account)
	if first, _, _ := strings.Cut(string(g.Pattern), "."); first != "$JS" && first != "$SYS" {
		all.publishes(may, g, account, func(class, request string, to reachKey) {
			powers = append(powers, Power{class, to.account, g, request, all.reach(to)})
		})
	}
	return powers
}

// Requests returns the powers of the API and system requests that one publish grant allows.
func (all *Stores) Requests(may *subject.Permissions, g subject.Grant, account string) (powers []Power) {
	add := func(class, request string, to reachKey) {
		powers = append(powers, Power{class, to.account, g, request, all.reach(to)})
	}
	first, _, _ := strings.Cut(string(g.Pattern), ".")
	if first == "*" || first == ">" || first == "$JS" {
		all.requests(may, g, account, add)
	}
	requests := userRequests
	if account == contract.SystemAccount {
		requests = []subject.Pattern{"$SYS.REQ.>"}
	}
	if request, ok := may.ReachesAny(g, requests...); ok {
		add(contract.DeputySystem, request, reachKey{account: account})
	}
	return powers
}

// requests finds the powers of JetStream API requests.
func (all *Stores) requests(may *subject.Permissions, g subject.Grant, account string, add func(class, request string, to reachKey)) {
	literal, domain := string(g.Pattern), subject.OfDomain(g.Pattern)
	if at := strings.IndexAny(literal, "*>"); at >= 0 {
		literal = literal[:at]
	}
	for _, v := range verbs {
		if !domain && !strings.HasPrefix(literal, v.prefix) && !strings.HasPrefix(v.prefix, literal) {
			continue // fast path: the grant is for another verb
		}
		request, ok := may.ReachesAny(g, v.forms...)
		if !ok {
			continue
		}
		store := all.named(account, streamToken(g.Pattern, v.forms[0]))
		for _, class := range v.classes {
			switch {
			case class == contract.DeputyPayload && store != nil && !store.On("allow_direct"):
			case class == contract.DeputyStored && v.classes[0] == contract.DeputyAPI: // a push into its own stream is refused as a cycle
				add(class, request, reachKey{account: account, not: store})
			default:
				add(class, request, reachKey{account: account})
			}
		}
	}
}

// publishes finds the powers of a plain publish: a stream acknowledges it, and a stream with schedules publishes it again.
func (all *Stores) publishes(may *subject.Permissions, g subject.Grant, account string, add func(class, request string, to reachKey)) {
	acked := ""
	for _, i := range all.byVia[account].Overlapping(g.Pattern) {
		route := all.routes[account][i]
		request, ok := may.ReachesAny(g, route.Via...)
		if ok && route.On("allow_msg_schedules") {
			add(contract.DeputySchedule, request, reachKey{account: route.Account, only: route.Store})
		}
		if ok && !route.On("no_ack") && route.acksIn != acked {
			acked = route.acksIn
			add(contract.DeputyAck, request, reachKey{account: acked})
		}
	}
}

// streamToken returns the stream name in an API request, which is the token at the position where form has ">".
func streamToken(request, form subject.Pattern) string {
	if tokens, at := request.Tokens(), form.NumTokens()-1; at < len(tokens) {
		return tokens[at]
	}
	return ">"
}

// streamOpen reports whether a request has a wildcard as its stream name.
func streamOpen(request subject.Pattern) bool {
	return slices.ContainsFunc(verbs, func(v verb) bool {
		return slices.ContainsFunc(v.forms, func(form subject.Pattern) bool {
			return strings.HasSuffix(string(form), ">") && subject.Overlaps(request, form) && strings.Trim(streamToken(request, form), "*>") == ""
		})
	})
}

// Writes lists the classes of messages that a user can make the server write, and the stores that receive them.
type Writes struct {
	Classes, Stores []string // sorted
	Request         string   // an example
}

// With returns the union of w and other.
func (w Writes) With(other Writes) Writes {
	return Writes{Union(w.Classes, other.Classes...), Union(w.Stores, other.Stores...), cmp.Or(w.Request, other.Request)}
}

func (w Writes) String() string {
	return fmt.Sprintf("can make the server write %s messages into %s, by the reply subject or the body of a request such as %s",
		strings.Join(w.Classes, ", "), strings.Join(w.Stores, ", "), w.Request)
}

// Union adds members to a sorted set and returns the result. It does not modify set.
func Union[S ~string](set []string, more ...S) []string {
	if len(more) > 2 {
		return sorted.Set(set, slice.Map(more, func(member S) string { return string(member) }))
	}
	for _, member := range more {
		if at, found := slices.BinarySearch(set, string(member)); !found {
			set = slices.Insert(slices.Clip(set), at, string(member))
		}
	}
	return set
}
