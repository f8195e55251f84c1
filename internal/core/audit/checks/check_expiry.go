package checks

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/nats/expiry"
	"github.com/cotalctl/cotalctl/internal/nats/natsconf"
	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

var expiryChecks = []*Check{{
	Code: "A121", Severity: Warning, Title: "something that logins depend on expires soon", Cite: fact("operator"),
	Operator: func(ctx *Context, o *inventory.Operator) []Hit { return ctx.expiring(expiry.OfOperator(o.JWT)) },
	Account: func(ctx *Context, a *inventory.Account) []Hit {
		pending := func(i expiry.Item) bool { return i.State(ctx.Now) != expiry.Expired } // A044 and A042 report the others
		return ctx.expiring(slice.Filter(expiry.OfAccount(a.JWT), pending))
	},
	Server: func(ctx *Context, s *inventory.Server) []Hit { return ctx.expiring(natsconf.Expiries(s.Conf)) },
	Why: "A valid credential does not log in once its account or a certificate of the server has expired. From nats-server " +
		serverfacts.EnforcesOperatorExpiry.Releases[0].From + " on, the same holds for the operator. An import stops when its activation " +
		"expires. The check reports the last 30 days of each, and at most the last third of a certificate's life.",
	Fix: "renew it",
	Limits: "Only the given files are read, and the servers may have newer ones. Of a file with several authorities, the one that " +
		"expires last counts. The operator's expiry is a note if the servers are known to ignore it.",
}, {
	Code: "A122", Severity: Note, Title: "the server's version has known security holes", Cite: fact("versions"), Estate: knownHoles,
	Why: "Such a server enforces less than the permissions say. No permission closes all of these holes.",
	Fix: "upgrade the servers to " + serverfacts.Hardened() + " or newer",
	Limits: "Without `--server-version` or running servers, only the holes in subscribe denies are named. The other checks take a deny to " +
		"work, and do not follow a reply subject into the JetStream API.",
}}

func (ctx *Context) expiring(list expiry.List) (hits []Hit) {
	for _, i := range list.Sorted() {
		if ctx.Now.IsZero() || i.State(ctx.Now) == expiry.Valid {
			continue
		}
		h := Hit{Says: i.Warning(ctx.Now), Fix: i.Remedy()}
		if !i.Enforced(ctx.Versions...) {
			h.Severity = Note
		}
		hits = append(hits, h)
	}
	return hits
}

// knownHoles lists the holes of each known version. Without one, it names those that would undo a deny of the input.
func knownHoles(ctx *Context) (hits []Hit) {
	texts := func(facts []*serverfacts.Fact) string {
		return strings.Join(slice.Map(facts, func(f *serverfacts.Fact) string { return f.Text }), "; ")
	}
	for _, version := range ctx.Versions {
		holes := serverfacts.Holes(version)
		hits = append(hits, when(len(holes) > 0, Hit{Subject: "nats-server " + version, Says: texts(holes)})...)
	}
	if len(ctx.Versions) > 0 || !slices.ContainsFunc(ctx.Estate.Users, reliesOnFilter) {
		return hits
	}
	ofDenies := []*serverfacts.Fact{serverfacts.IgnoresQueueDenies, serverfacts.MissesOverlappingDenies, serverfacts.QueueDenyCancelsDeny}
	return []Hit{{Subject: "nats-server", Says: "its version is not known, and subscribe denies need a recent one; on some supported servers, " + texts(ofDenies),
		Fix: "name the version with --server-version"}}
}

// reliesOnFilter reports whether a user has a subscribe deny that a wider subscription may meet, so that the server must filter deliveries.
func reliesOnFilter(u *inventory.User) bool {
	return u.May != nil && slices.ContainsFunc(u.May.Sub.Deny, func(e subject.Entry) bool { return e.Pattern != ">" || e.Queue != "" })
}
