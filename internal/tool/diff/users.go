package diff

import (
	"math"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/audit/travel"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/natsconf"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

func (s *Side) estate(e *inventory.Estate) {
	s.flows.AddEstate(e, s.now)
	s.flows.AddStreams(travel.StreamsOf(e))
	for _, a := range e.Current() {
		s.accounts[a.ID()] = a.Label
	}
	for _, stream := range e.Streams {
		s.stream(stream)
	}
	for _, c := range e.Consumers {
		s.consumer(c)
	}
	s.labelNamesakes()
	s.placeServers(e.Servers)
	for _, server := range e.Servers {
		s.server(server)
	}
	for _, op := range sorted.Values(e.OperatorByKey) {
		s.operator(op)
	}
	for _, newest := range sorted.Values(e.AccountByKey) {
		for _, a := range append([]*inventory.Account{newest}, newest.SameSecond...) {
			s.signedAccount(a, newest, e.AccountByKey)
		}
	}
	var expired []*inventory.User
	for _, u := range e.Users {
		switch {
		case u.JWT == nil && u.Server != nil: // this user is added together with its server's configuration
		case u.JWT != nil && u.Account != nil && u.Account.JWT.IsClaimRevoked(u.JWT):
		case e.AccountByKey != nil && u.May != nil && u.May.Unknown && inventory.SignerRemoved(u):
		case u.JWT != nil && u.JWT.Expires != 0 && u.JWT.Expires < s.now.Unix():
			expired = append(expired, u)
		default:
			s.user(u)
		}
	}
	// Use an expired credential only if its user has no valid one. Otherwise it would hide a grant that was removed and then added again.
	for _, u := range slices.DeleteFunc(expired, func(u *inventory.User) bool { return s.byID[s.identify(u)] != nil }) {
		s.user(u)
	}
	if s.flows.Cut {
		s.Unknown = append(s.Unknown, travel.WhyCut)
	}
}

func (s *Side) identify(u *inventory.User) identity {
	switch {
	case u.Set != nil:
		return identity{file: s.relative(u.At.File), kind: "user", name: u.Name, account: u.Set.Space + "/" + u.Set.Account}
	case u.JWT == nil:
		return s.places[u.Server].identity("user", u.Label, u.Login.Account)
	}
	name := u.Label
	if name == u.Tags[grantee.ProfileTag] { // all users of the profile have this name
		for _, tag := range sorted.Keys(u.Tags) {
			label := tag == contract.Tag && contract.EndsInTag(u.JWT.Tags)
			if tag != grantee.ProfileTag && !label && !strings.EqualFold(u.Tags[tag], u.JWT.Subject) {
				name += " " + tag + "=" + u.Tags[tag]
			}
		}
	}
	return identity{kind: "user", name: name, account: u.AccountKey()}
}

func (s *Side) user(u *inventory.User) {
	id := s.identify(u)
	label, account := id.name, id.account
	if u.AppliedWithKey() {
		label = u.Applied.Name
	}
	if u.Account != nil && account != natsconf.GlobalAccount {
		label, account = label+" (account "+u.Account.Label+")", u.Account.Label
	}
	where := id.file
	if u.JWT == nil && u.Set == nil {
		where = s.places[u.Server].shown
	}
	p := s.partyIn(where, id, label)
	p.note(fact{kind: "account", text: "is in account " + account, key: id.account, usual: u.Account != nil})
	switch {
	case u.May == nil && u.JWT != nil: // the server refuses this user
	case u.May == nil || u.May.Unknown:
		why := "a variable is not set"
		if u.JWT != nil {
			why = "they may come from a scoped signing key: give --dir, or compare directories that hold the account's JWT"
		}
		p.unknown, s.Unknown = true, append(s.Unknown, "the permissions of "+p.label+" are not known: "+why)
	default:
		may := withoutOwnKey(u)
		p.may(may)
		s.follow(p, u, may)
	}
	switch {
	case u.JWT != nil:
		if u.SignedByAccount() {
			p.note(fact{kind: "key", text: "is signed by a key of its account", key: "signed", usual: true})
		}
		p.terms(inventory.TermsOf(u, s.now))
		p.validity(&u.JWT.ClaimsData, s.now)
		p.unknownKeys(u.Origin)
	case u.Set == nil:
		if u.CalloutDecides() {
			p.setting("whether the auth callout decides its login", true)
		}
		p.terms(inventory.TermsOf(u, s.now))
	case u.Reads > 0:
		s.Unknown = append(s.Unknown, p.label+": the reads of a compiled handle are not compared")
	}
}

// withoutOwnKey writes {key} for the public key of a JWT's user, so that the private inbox of a renewed credential is not a change.
func withoutOwnKey(u *inventory.User) *inventory.Powers {
	if u.JWT == nil {
		return u.May
	}
	may := *u.May
	for _, list := range []*[]subject.Entry{&may.Pub.Allow, &may.Pub.Deny, &may.Sub.Allow, &may.Sub.Deny} {
		*list = slices.Clone(*list)
		for i, e := range *list {
			(*list)[i].Pattern = subject.Pattern(strings.ReplaceAll(string(e.Pattern), u.JWT.Subject, "{key}"))
		}
	}
	return &may
}

// validity adds the facts for a JWT's validity period. An expired JWT has none, so renewing it is a gain.
func (p *party) validity(c *jwt.ClaimsData, now time.Time) {
	end := fact{kind: "lifetime", text: "never expires", level: math.MaxInt64, usual: true}
	if c.Expires > 0 {
		end.text = "is valid until " + timeText(c.Expires)
		end.level = c.Expires
		end.span = inventory.Lifetime(c)
	}
	if end.level >= now.Unix() {
		p.start(c.NotBefore, now)
		p.note(end)
	}
}

func (p *party) start(notBefore int64, now time.Time) {
	f := fact{kind: "lifetime", key: "start", text: "is valid now", usual: true}
	if notBefore > now.Unix() {
		f.text = "is valid from " + timeText(notBefore)
		f.level = -notBefore
	}
	p.note(f)
}

func timeText(unix int64) string { return time.Unix(unix, 0).UTC().Format(time.RFC3339) }
