//go:build integration

package grants

import (
	"fmt"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/nats/raw"
)

// TestSystemUsersActForAccounts has a system user read or remove the order of another account. who-can must list each user who may send
// the same request, and not one whose grant is for another stream or account.
func TestSystemUsersActForAccounts(t *testing.T) {
	for _, c := range []struct{ op, form, name, body string }{
		{"read", server.JSApiMsgGetT, orders.name, lastOf(orders)},
		{"write", server.JSApiStreamPurgeT, orders.name, ""},
		{"write", server.JSApiMsgDeleteT, orders.name, `{"seq":1}`},
		{"write", server.JSApiStreamDeleteT, orders.name, ""},
		{"write", server.JSApiAccountPurgeT, "APP", ""},
	} {
		request := attempt{subject: fmt.Sprintf(c.form, c.name), body: c.body}
		t.Run(request.subject, func(t *testing.T) {
			exact := newUser("exact", ownInbox, request.subject)
			exact.system = true
			outsider := newUser("outsider", "other.>", fmt.Sprintf(c.form, "OTHER"))
			outsider.system = true
			users := append(newGenerator(t, "").variants(exact), outsider)
			b := startBroker(t, "", users)
			a := open(t, b.config, b.resources)

			conn := b.login(exact)
			defer conn.Close()
			must.Get(conn.One(raw.Sub("own.1", "", "1")))
			var headers []string
			if c.name == orders.name {
				headers = append(headers, server.ClientInfoHdr+`: {"acc":"APP"}`)
			}
			reply := must.Get(conn.One(raw.Pub(request.subject, "own.1", request.body, headers...)))
			for len(reply.Msgs) == 0 {
				reply = must.Get(conn.Await())
			}
			answer := reply.Msgs[0]
			done := strings.Contains(answer.Data, `"success":true`) || strings.Contains(answer.Data, `"initiated":true`)
			if !done && !orders.isIn(answer) {
				t.Fatalf("the request had no effect: %s", answer.Data)
			}

			count := newTally(t, "permitted", "outsider")
			for _, u := range users {
				listed, _ := a.lists(c.op, orders.name, u)
				if u.name == outsider.name {
					count.check("outsider", !listed, "who-can lists: %v", u)
				} else if b.permitted(u, []attempt{request}) != nil {
					count.check("permitted", listed, "who-can omits: %v", u)
				}
			}
		})
	}
}
