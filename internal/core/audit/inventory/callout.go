package inventory

import (
	"cmp"
	"slices"

	"github.com/cotalctl/cotalctl/internal/nats/natsconf"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// AnswersCallout reports whether the input shows that the user is an auth callout service.
func (u *User) AnswersCallout() bool {
	if u.JWT != nil {
		return u.inCalloutAccount() && u.Account.JWT.Authorization.AuthUsers.Contains(u.JWT.Subject)
	}
	if u.Server == nil {
		return false
	}
	block := u.Server.Conf.Root.Get("authorization", "auth_callout")
	return u.Login.Account == cmp.Or(block.Get("account").Text(), natsconf.GlobalAccount) &&
		slices.ContainsFunc(block.Get("auth_users").Items(), func(n *natsconf.Node) bool { return n.Text() == u.Label })
}

// IsSentinel reports whether the user is a sentinel: its JWT denies everything, and serves only to start a login through an auth callout.
func (u *User) IsSentinel() bool {
	if u.JWT == nil || u.May == nil || u.May.Unknown || !u.inCalloutAccount() || u.AnswersCallout() {
		return false
	}
	_, publishes := u.May.MaySome(subject.Pub, ">")
	_, subscribes := u.May.MaySome(subject.Sub, ">")
	return !publishes && !subscribes
}

func (u *User) inCalloutAccount() bool {
	return u.Account != nil && u.Account.JWT != nil && u.Account.JWT.HasExternalAuthorization()
}
