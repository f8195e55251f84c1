package explain

import (
	"cmp"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/explain/decision"
)

// Description is a login decision together with the user's identity.
type Description struct {
	decision.Decision
	User Identity `json:"user"`
}

// Identity says who a user is and what it may do. Its texts hold no secrets and no control characters.
type Identity struct {
	Name    string   `json:"name"`
	Account string   `json:"account"`
	Key     string   `json:"key"`
	Expires string   `json:"expires"` // RFC 3339, "never", or "" for a user without a JWT
	Inbox   string   `json:"inbox_prefix"`
	May     []string `json:"may"`
}

// Describe returns the user's identity, its permissions, and whether a server would accept its login now.
func (u *User) Describe() Description {
	d, inbox := u.login(), u.inbox()
	d.Op, d.Subject = "connect", u.Called
	id := Identity{Name: textfmt.Clean(u.Called), Account: textfmt.Clean(u.AccountName), Inbox: textfmt.Clean(inbox), May: []string{}}
	if u.JWT != nil {
		id.Key, id.Expires = u.JWT.Subject, "never"
		if u.JWT.Expires != 0 {
			id.Expires = time.Unix(u.JWT.Expires, 0).UTC().Format(time.RFC3339)
		}
	}
	if may := u.powers(); may != nil {
		for _, line := range inWords(may, inbox) {
			id.May = append(id.May, textfmt.Clean(line))
		}
	}
	if d.Verdict == decision.Allow {
		d.Cause = cmp.Or(d.Cause, "the files show no reason for a server to refuse this login now")
		switch inbox {
		case "":
			d.Mend = "If it makes requests, let it subscribe to an inbox: none of its entries looks like one."
		case subject.Inbox:
			d.Mend = u.nothingToMend(d)
		default:
			d.Mend, d.MendsInbox = setInbox(inbox), inbox
		}
	}
	return Description{d.Document(), id}
}

func (d Description) Write(s textfmt.Screen) {
	style := textfmt.Bad
	if d.Verdict == decision.Allow {
		style = textfmt.Good
	}
	s.Line(style, string(d.Verdict)+": connect as "+d.User.Name)
	s.Field("why", strings.Split(d.Cause, "\n")...)
	s.Field("account", d.User.Account)
	s.Field("key", d.User.Key)
	s.Field("expires", d.User.Expires)
	s.Field("access", d.User.May...)
	s.Field("inbox", d.User.Inbox)
	s.Field("partial", d.Partial...)
	s.Field("do", strings.Split(d.Mend, "\n")...)
}
