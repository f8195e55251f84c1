package explain

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/explain/decision"
)

// serverView is what a running server reported about a user.
type serverView struct {
	refusal    string            // the server's error if it refused the login
	unreported string            // why the server did not report the permissions
	may        *inventory.Powers // nil if the server did not report them
	remark     string            // how the server's permissions differ from those in the files
}

var loginError = regexp.MustCompile(`(?i)authorization violation|authentication (expired|revoked)|maximum [a-z ]+ exceeded`)

// Consult logs in and asks the server for the user's permissions. Later decisions use them instead of the files. It sends only this one
// request.
func (u *User) Consult(ctx context.Context, dial func() (*nats.Conn, error), inbox string, wait time.Duration) error {
	nc, err := dial()
	if err != nil && loginError.MatchString(err.Error()) {
		u.live = &serverView{refusal: loginError.FindString(err.Error())}
		return nil
	} else if err != nil {
		return err
	}
	defer nc.Close()
	limited, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	if own := subject.Inbox + "_" + u.Label; inbox == "" && u.Profile != "" && !strings.ContainsAny(own, " \t\r\n*>") {
		inbox = own // the private inbox that a policy gives by default
	}
	may, err := userInfo(limited, nc, slice.AppendNew(nil, u.inbox(), inbox, subject.Inbox))
	if err != nil {
		u.live = &serverView{unreported: "the server did not report the permissions: " + err.Error()}
		return ctx.Err()
	}
	u.live = &serverView{may: may, remark: "the permissions were reported by the server"}
	if u.Known() {
		may.LongAcks, may.NoJetStream, u.live.remark = u.May.LongAcks, u.May.NoJetStream, compare(u.withServerDenies(), may)
	}
	return nil
}

// withServerDenies returns the permissions in the files, with the deny that a server adds for an auth callout service.
func (u *User) withServerDenies() *inventory.Powers {
	may := *u.May
	if u.AnswersCallout() {
		may.Pub.Deny = append(slices.Clone(may.Pub.Deny), subject.Entry{Pattern: inventory.CalloutRequests})
	}
	return &may
}

// listen subscribes to an inbox below the first prefix that the server allows.
func listen(ctx context.Context, nc *nats.Conn, prefixes []string) (*nats.Subscription, error) {
	for _, prefix := range slices.DeleteFunc(prefixes, func(p string) bool { return p == "" }) {
		inbox := prefix + strings.TrimPrefix(nats.NewInbox(), subject.Inbox) + ".info"
		sub, err := nc.SubscribeSync(inbox)
		if err = cmp.Or(err, nc.FlushWithContext(ctx)); err != nil || !refused(nc, inbox) {
			return sub, err
		}
	}
	return nil, errors.New("the user may not subscribe to a reply inbox; name its prefix with --inbox-prefix")
}

func refused(nc *nats.Conn, subj string) bool {
	return nc.LastError() != nil && strings.Contains(nc.LastError().Error(), subj)
}

func userInfo(ctx context.Context, nc *nats.Conn, prefixes []string) (*inventory.Powers, error) {
	sub, err := listen(ctx, nc, prefixes)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(nc.PublishRequest(doctor.SubjectUserInfo, sub.Subject, nil), nc.FlushWithContext(ctx)); err != nil {
		return nil, err
	}
	if refused(nc, doctor.SubjectUserInfo) {
		return nil, errors.New("the user may not publish to " + doctor.SubjectUserInfo)
	}
	msg, err := sub.NextMsgWithContext(ctx)
	if err != nil {
		return nil, fmt.Errorf("no answer to %s: %w", doctor.SubjectUserInfo, err)
	}
	var info struct {
		Data struct {
			Account     string
			Permissions struct {
				Publish, Subscribe jwt.Permission
				Responses          *jwt.ResponsePermission
			}
		}
	}
	if json.Unmarshal(msg.Data, &info) != nil || info.Data.Account == "" {
		return nil, errors.New("the answer to " + doctor.SubjectUserInfo + " describes no user")
	}
	p := info.Data.Permissions
	for _, list := range []jwt.StringList{p.Publish.Allow, p.Publish.Deny, p.Subscribe.Allow, p.Subscribe.Deny} {
		slices.Sort(list) // the server lists them in any order
	}
	return inventory.NewPowers(jwt.Permissions{Pub: p.Publish, Sub: p.Subscribe, Resp: p.Responses}), nil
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
		return []decision.Other{{Cause: said,
			Mend: "Add --in with the server's configuration and the account's newest JWT, or read the log of nats-server -D."}}, remarks
	}
	return refusals, lines(said, remarks)
}
