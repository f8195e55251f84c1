package explain

import (
	"cmp"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/explain/decision"
	"github.com/cotalctl/cotalctl/internal/tool/explain/evidence"
	"github.com/cotalctl/cotalctl/internal/tool/input"
)

// serverView is what a running server reported about a user.
type serverView struct {
	refusal    string            // the server's error if it refused the login
	unreported string            // why the server did not report the permissions
	may        *inventory.Powers // nil if the server did not report them
	remark     string            // how the server's permissions differ from those in the files
}

// Heard takes what a server has said about the user's login. Later decisions use its permissions instead of those in the files.
func (u *User) Heard(server *evidence.Server) {
	switch {
	case server.Refusal != "":
		u.live = &serverView{refusal: server.Refusal}
	case server.Unreported != nil:
		u.live = &serverView{unreported: "the server did not report the permissions: " + server.Unreported.Error()}
	default:
		may := inventory.NewPowers(*server.Me.May)
		may.Release = server.Release()
		u.live = &serverView{may: may, remark: "the permissions were reported by the server"}
		if u.Known() {
			may.LongAcks, may.NoJetStream, u.live.remark = u.May.LongAcks, u.May.NoJetStream, compare(u.withServerDenies(), may)
		}
	}
}

// Inboxes returns the inbox prefixes that the user's client may have, the likeliest first.
func (u *User) Inboxes() []string {
	if u.Profile == "" {
		return []string{u.inbox()}
	}
	return []string{u.inbox(), subject.Inbox + "_" + u.Label} // the private inbox that a policy gives by default
}

// Stranger returns a user who is in none of the files. Only a server can say what it may do.
func Stranger(s *input.Input, name string) *User {
	return &User{User: &input.User{User: &inventory.User{Label: name}, Called: cmp.Or(name, "the client")}, Input: s}
}

// withServerDenies returns the permissions in the files, with the deny that a server adds in the account of an auth callout.
func (u *User) withServerDenies() *inventory.Powers {
	may := *u.May
	if u.InCalloutAccount() {
		may.Pub.Deny = append(slices.Clone(may.Pub.Deny), subject.Entry{Pattern: inventory.CalloutRequests})
	}
	return &may
}

// entries lists all permissions as sorted text.
func entries(may *inventory.Powers) (list []string) {
	for g := range may.Written() {
		list = append(list, map[bool]string{true: "deny "}[g.Deny]+g.Dir.Verb()+" "+g.String())
	}
	if may.Responses {
		list = append(list, "allow_responses")
	}
	slices.Sort(list)
	return slices.Compact(list)
}

func compare(files, server *inventory.Powers) string {
	only := func(where string, these, others []string) string {
		if these = slices.DeleteFunc(these, func(e string) bool { return slices.Contains(others, e) }); len(these) == 0 {
			return ""
		}
		return "only " + where + ": " + textfmt.Some(these, 8)
	}
	differences := lines(only("on the server", entries(server), entries(files)), only("in the files", entries(files), entries(server)))
	if differences == "" {
		return "the server has the same permissions as the files"
	}
	return lines("the server's permissions differ from the files; this answer uses the server's", differences)
}

// correct overrides the login refusals predicted from the files with the server's actual result.
func (v *serverView) correct(refusals []decision.Other, remarks string) ([]decision.Other, string) {
	said := "the server refused the login: " + v.refusal
	switch {
	case v.refusal == "" && refusals == nil:
		return nil, lines("the server accepted the login", v.remark, remarks)
	case v.refusal == "":
		return nil, lines("the server accepted the login, although the files say: "+refusals[0].Cause, v.remark, remarks)
	case refusals == nil:
		return []decision.Other{{Cause: said, Basis: decision.Server,
			Mend: "Add --in with the server's configuration and the account's newest JWT, or read the log of nats-server -D."}}, remarks
	}
	return refusals, lines(said, remarks)
}
