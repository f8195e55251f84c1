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
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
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

// Delivers reports whether the body of the request, and not only its reply subject, says where the server publishes.
func (p Power) Delivers() bool {
	r, _ := jsmodel.Named(subject.Pattern(p.Request))
	return r != nil && r.Does(jsmodel.Delivers)
}

// Forges returns a subject on which the user can store bytes that the direct get of p then sends anywhere. With no_hdr they arrive without
// any header, so no receiver can tell them from a publish. Only buckets are considered, because their name gives their subjects.
func (p Power) Forges(may *subject.Permissions) (stored string, ok bool) {
	_, rest, isGet := strings.Cut(string(p.Grant.Pattern), jsmodel.DirectGet.Fill("KV_"))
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
	forms   []subject.Pattern // patterns in the account's API and in a domain's
	classes []string
}

// verbs accepts any number of tokens after each verb, so that a row needs its residual even if it has the wrong number.
var verbs = func() (list []verb) {
	for _, r := range jsmodel.APIs {
		own := subject.Pattern(subject.API + r.API)
		domain := subject.Pattern(subject.DomainAPI + r.API)
		list = append(list, verb{string(own), []subject.Pattern{own + ".>", own, domain + ".>", domain}, classesOf(r)})
	}
	return append(list, verb{subject.Ack, []subject.Pattern{subject.Ack + ">"}, classesOf(jsmodel.ShortAck)})
}()

func classesOf(r *jsmodel.Request) []string {
	switch {
	case r == jsmodel.DirectGet:
		return []string{contract.DeputyPayload}
	case r == jsmodel.Snapshot:
		return []string{contract.DeputyAPI, contract.DeputySnapshot}
	case r.Does(jsmodel.Pulls):
		return []string{contract.DeputyStatus, contract.DeputyStored}
	case r.Does(jsmodel.Delivers):
		return []string{contract.DeputyAPI, contract.DeputyStored}
	case r.Does(jsmodel.Configures):
		return []string{contract.DeputyAPI, contract.DeputyConfig}
	}
	return []string{contract.DeputyAPI}
}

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
		_, names := jsmodel.Named(g.Pattern)
		stream, _, _ := strings.Cut(names, ".")
		var store *Store // a stream of another domain is none of these
		if !domain {
			store = all.named(account, stream)
		}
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
