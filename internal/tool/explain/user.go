// Package explain answers questions about one user: whether a server accepts its login, what it may do, and whether a call works. Start in
// call.go.
package explain

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/explain/decision"
	"github.com/cotalctl/cotalctl/internal/tool/input"
)

// User is the user that a question is about.
type User struct {
	*input.User
	Input *input.Input
	live  *serverView // nil unless a server was asked
}

// OfFile returns the user whose JWT is in a file that the site has read.
func OfFile(s *input.Input, path string) (*User, error) {
	same := func(file string) bool { return filepath.Clean(file) == filepath.Clean(path) }
	for _, u := range s.Users {
		if u.JWT != nil && (same(u.At.File) || slices.ContainsFunc(u.Copies, same)) {
			return &User{User: u, Input: s}, nil
		}
	}
	if s.Estate != nil && len(s.Estate.Unread) > 0 {
		return nil, s.Estate.Unread.Err()
	}
	return nil, exit.Failed(fmt.Errorf("%s is not a user's credential", path), "for a user of a configuration or store, give --user NAME --in PATH")
}

// Named returns the user NAME or ACCOUNT/NAME. In a contract the name may be that of a profile, whose parameters are in values.
func Named(s *input.Input, name string, values map[string]string) (*User, error) {
	users, err := candidates(s, name, values)
	if err != nil {
		return nil, err
	}
	var found *input.User
	var names, places []string
	for _, u := range users {
		full := u.AccountName + "/" + u.Called
		if names = append(names, u.Called); name == u.Called || name == full || u.JWT != nil && name == u.JWT.Subject ||
			u.Applied != nil && (name == u.Label || name == u.AccountName+"/"+u.Label) {
			found, places = u, append(places, full+" in "+u.At.String())
		}
	}
	for _, p := range s.Profiles() {
		names = append(names, p.Name)
	}
	switch {
	case len(places) > 1:
		return nil, exit.Usage(fmt.Errorf("%d users are called %q: %s", len(places), name, textfmt.Some(places, 5)),
			"write ACCOUNT/NAME, or name one file")
	case found == nil && len(s.Partial) > 0:
		return nil, exit.Failed(fmt.Errorf("no user %q in the files that could be read", name), s.Partial[0])
	case found == nil:
		return nil, exit.Usage(fmt.Errorf("there is no user %q", name), cmp.Or(source.Suggest(name, names), "cotalctl users PATH lists them"))
	}
	return &User{User: found, Input: s}, nil
}

func candidates(s *input.Input, name string, values map[string]string) ([]*input.User, error) {
	for _, p := range s.Profiles() {
		if p.Name == name[strings.LastIndex(name, "/")+1:] {
			users, err := s.Bind(p, values)
			if err != nil {
				return nil, exit.Usage(errors.New(err.Error()), "give each parameter of the profile with --set NAME=VALUE")
			}
			for _, u := range users {
				u.Called = p.Name
			}
			return users, nil
		}
	}
	if len(values) > 0 {
		return nil, exit.Usage(fmt.Errorf("--set is for a profile, and %q is not one", name), "")
	}
	return s.Users, nil
}

// powers returns the permissions that the server reported, else those in the files, else nil.
func (u *User) powers() *inventory.Powers {
	switch {
	case u.live != nil && u.live.may != nil:
		return u.live.may
	case u.Known():
		return u.May
	}
	return nil
}

func (u *User) entry(g subject.Grant) decision.Entry {
	e := decision.Entry{Pattern: g.Entry.String(), List: g.Dir.String() + ".allow"}
	if g.Deny {
		e.List = g.Dir.String() + ".deny"
	}
	if u.Known() {
		e.Rows = u.Rows(g)
	}
	for _, id := range e.Rows {
		if c := u.Input.Contract; c != nil && contract.SourceOf(c.Contract).SetOfRow[id] != "" {
			at := c.Row[id].Pos
			e.Sets = slice.AppendNew(e.Sets, fmt.Sprintf("%s at %s:%d", contract.SourceOf(c.Contract).SetOfRow[id], at.File, at.Line))
		}
	}
	return e
}

// inbox returns an inbox prefix that the user may subscribe to, or "".
func (u *User) inbox() string {
	may := u.powers()
	if may == nil || may.Sub.AllowNone {
		return ""
	}
	prefixes, id := []string{subject.Inbox}, subject.Inbox
	if u.Known() && u.Holder().Inbox() != "" {
		prefixes = append(prefixes, strings.TrimSuffix(string(u.Holder().Inbox()), ".>"))
	}
	if u.JWT != nil {
		id = u.JWT.Subject
	}
	return connect.Inbox(jwt.Permission{Allow: texts(may.Sub.Allow), Deny: texts(may.Sub.Deny)}, id, prefixes...)
}

func texts[T fmt.Stringer](list []T) []string { return slice.Map(list, T.String) }

// lines joins the texts that are not empty.
func lines(all ...string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(all), func(s string) bool { return s == "" }), "\n")
}

// LoggedAs reports whether a name in a server's log, such as ACCOUNT/user:NAME or ACCOUNT/jwt:KEY, means this user.
func (u *User) LoggedAs(logged string) bool {
	account, id := "", logged
	if m := loggedName().FindStringSubmatch(logged); m != nil {
		account, id = m[1], m[2]
	}
	if u.JWT != nil {
		return id == u.JWT.Subject
	}
	return id == cmp.Or(u.Login.ID.Text(), u.Called) && (account == "" || account == cmp.Or(u.Login.Account, "$G") || account == u.AccountName)
}

var loggedName = lazy.Regexp(`^(?:(.*?)/)?(?:user|nkey|jwt):(.*)`)

// Logged returns the user that a name in a server's log refers to; without a name, every user matches. It returns nil unless
// exactly one user matches.
func Logged(s *input.Input, logged string) (found *User) {
	for _, of := range s.Users {
		if u := (&User{User: of, Input: s}); logged == "" || u.LoggedAs(logged) {
			if found != nil {
				return nil
			}
			found = u
		}
	}
	return found
}

// InFiles returns the user, or nil if it is a [Stranger].
func (u *User) InFiles() *input.User {
	if u.At.File == "" && u.JWT == nil && u.Profile == "" {
		return nil
	}
	return u.User
}

// Spelt returns the subjects in the user's permissions, or in those of the files' only user if u names none.
func (u *User) Spelt() (subjects []string) {
	add := func(may *inventory.Powers) {
		for g := range cmp.Or(may, &inventory.Powers{}).Written() {
			subjects = append(subjects, string(g.Pattern))
		}
	}
	if u.User != nil {
		add(u.powers())
	} else if u.Input != nil && len(u.Input.Users) == 1 {
		add(u.Input.Users[0].May)
	}
	return subjects
}

// Unread reports whether a file that was named could not be read.
func (u *User) Unread() bool { return len(u.Input.Partial) > 0 }
