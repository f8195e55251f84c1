package inventory

import (
	"cmp"
	"fmt"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/nats/natsconf"
)

// Seen is what running servers have shown of themselves.
type Seen struct {
	Name       string   // stands in place of a file's name
	JWTs       []string // of operators, accounts and connected users
	Conf       string   // for servers without JWTs: their accounts and connected logins, as a configuration would have them
	System     string   // the public key of the system account, for servers with JWTs
	Accounts   []string // by public key if they have one; nil if the servers have not listed them
	OnlyLoaded bool     // Accounts may lack those that no client has used
	Streams    []SeenStream
	Unseen     []string // what they never show
	Unread     []string // what they have not shown to this login, or not in time
}

// SeenIn returns the Seen in a field of a public package, which cannot name the type, or nil.
func SeenIn(field any) *Seen {
	seen, _ := field.(*Seen)
	return seen
}

// SeenStream is a stream that the servers report. Account is a public key in operator mode, and otherwise a name.
type SeenStream struct {
	Account, Name string
	Config        []byte // JSON
}

// addSeen reads what the servers have shown. A configuration among the files says more than they do, so it replaces their accounts.
func (r *reader) addSeen(seen *Seen) {
	at, before := problem.Pos{File: seen.Name}, len(r.Unread)
	r.Seen = seen
	defer func() { r.ServersIncomplete = len(r.Unread) > before }()
	for _, why := range seen.Unread {
		r.Unread = append(r.Unread, &problem.Problem{What: seen.Name + ": " + why})
	}
	for _, token := range seen.JWTs {
		if _, err := r.addJWT(Origin{At: at}, []byte(token)); err != nil {
			r.fail(seen.Name, err)
		}
	}
	for _, stream := range seen.Streams {
		if !r.streams {
			break
		}
		s, err := r.addStream(at, stream.Config)
		if err != nil {
			r.fail(seen.Name, fmt.Errorf("stream %s %w", stream.Name, err))
			continue
		}
		s.account = stream.Account
	}
	if seen.Conf == "" || len(r.confs.loaded) > 0 {
		return
	}
	c, err := natsconf.Load(natsconf.Options{}, seen.Name, []byte(seen.Conf))
	if err != nil {
		r.fail(seen.Name, err)
		return
	}
	for n := range c.Root.All() {
		n.At = at
	}
	s := newServer("server", c)
	s.Seen, s.Refusals, s.Unknowns, s.NoJetStream = true, nil, nil, false
	for _, u := range s.Users {
		u.May = nil
	}
	names := slice.Map(s.Users, func(u *User) string { return u.Label })
	r.Unread = append(r.Unread, &problem.Problem{Hint: "name the server's configuration too",
		What: seen.Name + ": a server without JWTs shows nobody's permissions; connected: " + cmp.Or(textfmt.Some(names, 10), "nobody")})
	r.Documents++
	r.Servers, r.Accounts = append(r.Servers, s), append(r.Accounts, s.Accounts...)
}
