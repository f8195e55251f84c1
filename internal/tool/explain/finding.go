package explain

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/calls"
	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/explain/decision"
)

// finding is the result of checking one required grant against the user's permissions.
type finding struct {
	decision.Need
	inbox    bool            // the grant is for receiving replies
	unlisted bool            // no allow entry admits the operation
	allows   []subject.Grant // the allow entries that match
	denies   []subject.Grant // the deny entries that refuse the operation
	withheld []subject.Grant // denies that filter an accepted subscription
	never    string          // why no permission can admit the operation
	remark   string
}

func (f finding) met() bool { return !f.unlisted && f.denies == nil && f.never == "" }

// judge checks each grant that the call needs against the user's permissions.
func (u *User) judge(call calls.Call) (found []finding) {
	may, needs := u.powers(), call.Needs()
	for _, need := range needs {
		f := finding{Need: need}
		switch pattern, queue, _ := strings.Cut(need.Pattern, " "); {
		case pattern == calls.Reply:
			if f.tryReply(may); !f.met() {
				u.tryAskers(&f, call)
			}
		case need.Dir == subject.Pub.Verb():
			u.tryPublish(&f, pattern != call.Subject)
		case pattern == call.Inbox+".>" && call.Op != "subscribe":
			f.inbox = true
			f.try(may.Permissions, subject.Sub, call.Inbox+".nuid.*", "") // the one subscription for all requests
			if receivesMessages(call, needs) {
				f.try(may.Permissions, subject.Sub, call.Inbox+".nuid", "")
			}
		default:
			f.trySubscribe(may.Permissions, pattern, queue)
		}
		if f.Pattern == call.Subject {
			f.Pattern = cmp.Or(call.Grant, f.Pattern)
		}
		if !f.met() && strings.HasPrefix(f.Pattern, subject.FlowControl) {
			f.remark = calls.Stalls + " Grant " + f.Pattern + " for them."
		}
		found = append(found, f)
	}
	return found
}

// receivesMessages reports whether the client subscribes to a second inbox, to which a consumer delivers.
func receivesMessages(call calls.Call, needs []decision.Need) bool {
	return call.Op != "consumer add" && call.Op != "request" && slices.ContainsFunc(needs, func(n decision.Need) bool {
		return strings.Contains(n.Pattern, ".CONSUMER.CREATE.") || strings.Contains(n.Pattern, ".CONSUMER.MSG.NEXT.")
	})
}

// try checks one operation. It checks the allow and deny lists separately, because a fix has to satisfy both. A "*" in text stands for a name
// that the client generates, so only a wildcard in an entry matches it.
func (f *finding) try(may subject.Permissions, dir subject.Dir, text, queue string) {
	decide := func(l subject.List) subject.Decision {
		if dir == subject.Pub {
			return subject.Permissions{Pub: l}.CanPublish(text)
		}
		return subject.Permissions{Sub: l, Release: may.Release}.CanSubscribe(text, queue)
	}
	if d := decide(subject.List{}); !d.Allowed {
		f.never = d.Why
		return
	}
	list := may.List(dir)
	if d := decide(subject.List{Allow: list.Allow, AllowNone: list.AllowNone}); d.Allowed {
		f.allows = slice.AppendNew(f.allows, grants(d.By, dir, false)...)
	} else {
		f.unlisted = true
	}
	for _, e := range list.Deny {
		if !decide(*list).Allowed && !decide(subject.List{Deny: []subject.Entry{e}}).Allowed {
			f.denies = slice.AppendNew(f.denies, subject.Grant{Entry: e, Dir: dir, Deny: true})
		}
	}
}

func grants(entries []subject.Entry, dir subject.Dir, deny bool) (out []subject.Grant) {
	for _, e := range entries {
		out = append(out, subject.Grant{Entry: e, Dir: dir, Deny: deny})
	}
	return out
}

func (f *finding) trySubscribe(may subject.Permissions, pattern, queue string) {
	if f.try(may, subject.Sub, pattern, queue); !f.met() {
		return
	}
	var held []string
	for _, g := range grants(may.Sub.Deny, subject.Sub, true) {
		if both, ok := subject.Intersect(subject.Pattern(pattern), g.Pattern); ok && slices.Contains(may.Withheld(both.Witness(), queue), g.Entry) {
			f.withheld, held = append(f.withheld, g), slice.AppendNew(held, string(both))
		}
	}
	if held != nil {
		f.remark = "a deny withholds the messages on " + strings.Join(held, ", ")
	}
	if may.Release == "" && !may.On(serverfacts.Newest()).CanSubscribe(pattern, queue).Allowed {
		f.remark = lines(f.remark, "nats-server "+serverfacts.Newest()+" refuses it, because a final * no longer admits >. Grant "+pattern+" itself.")
	}
	if strings.HasSuffix(pattern, ".*") && slices.ContainsFunc(f.allows, func(g subject.Grant) bool { return string(g.Pattern) == pattern }) {
		f.remark = lines(f.remark, pattern+" "+checks.AdmitsWildcard+". To keep users apart, give each user its own subject.")
	}
}

// tryPublish checks a publish. Like the server, it applies subject mappings first. byClient is true if the client library generated the
// subject.
func (u *User) tryPublish(f *finding, byClient bool) {
	may := u.powers()
	if rest, ok := strings.CutPrefix(f.Pattern, "$JS."+may.Domain+".API."); ok {
		f.Pattern, f.remark = subject.API+rest, "the server removes its own domain from the subject before it checks it"
	}
	text := f.Pattern
	if text == inventory.CalloutRequests && u.InCalloutAccount() {
		f.never = "the server denies " + text + " to every user of the callout's account, whatever its permissions say"
		return
	}
	for _, reply := range [][2]string{{subject.Ack, "*.*.*.*.*"}, {subject.FlowControl, "*"}} {
		if rest, ok := strings.CutPrefix(f.Pattern, reply[0]); ok && byClient {
			if may.Responses {
				f.remark = "allow_responses lets it answer a consumer, within its limits of number and time"
				return
			}
			if may.LongAcks {
				f.Pattern = reply[0] + cmp.Or(may.Domain, subject.NoDomain) + ".*." + rest
			}
			text = strings.TrimSuffix(f.Pattern, ">") + strings.Repeat("*.", max(0, 2-strings.Count(rest, "."))) + reply[1] // "*." for a consumer
		}
	}
	if m, ok := u.mapping(text); ok {
		f.remark = "the account maps " + text + " to " + m.To + ", and the server checks the result"
		if g, witness := m.Admitting(&may.Permissions, subject.Pattern(text)); witness != "" {
			f.allows = []subject.Grant{g}
			return
		}
		text = string(m.Lands())
		f.Pattern = text
	}
	f.try(may.Permissions, subject.Pub, text, "")
}

func (u *User) mapping(text string) (inventory.Mapping, bool) {
	if u.Account != nil {
		for _, m := range u.Account.Mappings {
			if m.From.Matches(text) {
				return m, true
			}
		}
	}
	return inventory.Mapping{}, false
}

// tryReply checks whether a service may reply. The requester chooses the reply subject, so a grant for any inbox counts.
func (f *finding) tryReply(may *inventory.Powers) {
	if may.Responses {
		f.remark = "allow_responses lets it answer"
		return
	}
	if f.try(may.Permissions, subject.Pub, subject.Inbox+".*.*", ""); f.met() {
		return
	}
	var inboxes []subject.Grant
	for g := range may.Allows(subject.Pub) {
		_, live := may.Reaches(g, ">")
		if text := string(g.Pattern); live && (strings.Contains(text, subject.Inbox) || strings.HasPrefix(text, "_R_.")) {
			inboxes = append(inboxes, g)
		}
	}
	if inboxes != nil {
		*f = finding{Need: f.Need, allows: inboxes, remark: "it can answer only requesters whose inbox is in " + strings.Join(texts(inboxes), ", ")}
	}
}

// tryAskers checks replies to custom inboxes: the call's prefix, and the prefixes of the users who may send the request.
func (u *User) tryAskers(f *finding, call calls.Call) {
	prefixes := []string{call.Inbox}
	for _, other := range u.Input.Users {
		if other == u.User || other.AccountID != u.AccountID || !other.Known() || !other.May.CanPublish(call.Subject).Allowed {
			continue
		}
		inbox := (&User{User: other, Input: u.Input}).inbox()
		for _, entry := range texts(other.May.Sub.Allow) {
			if prefix, ok := strings.CutSuffix(entry, ".>"); ok && (inbox == "" || strings.HasPrefix(inbox+".", prefix+".")) {
				prefixes = append(prefixes, prefix)
			}
		}
	}
	var allows []subject.Grant
	for _, prefix := range prefixes {
		var reply finding
		if reply.try(u.powers().Permissions, subject.Pub, prefix+".*.*", ""); reply.met() {
			allows = slice.AppendNew(allows, reply.allows...)
			*f = finding{Need: f.Need, allows: allows, remark: "it can answer requesters with an inbox prefix such as " + prefix}
		}
	}
}
