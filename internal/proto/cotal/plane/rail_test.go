//go:build integration

package plane

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire"
)

// askRail asks as local.<actor>, with the credential that a manager has for one retirement. It returns the code of the reply.
func (r *rig) askRail(actor, target, targetUID, body string) string {
	t, uid := r.t, newID()
	who := natstest.Must(wire.ParsePrincipal(target))(t)
	nc := natstest.Must(r.space.Dial(t.Context(), servicehandle.Duty{Profile: "retirement-requester",
		Values: cotal.Params{"owner": "local", "actor": actor, "uid": uid, "tOwner": who.Owner, "tActor": who.Actor, "tUid": targetUID}}))(t)
	defer nc.Close()
	caller := "local." + actor + "." + uid + "." + newID()
	replies := natstest.Must(nc.SubscribeSync("cotal.main.ep.reply.auth.*.*." + caller))(t)
	natstest.OK(t, nc.Publish(r.rail()+"retire-lifecycle.handle."+target+"."+targetUID+"."+caller, []byte(body)))
	var reply railReply
	natstest.OK(t, json.Unmarshal(natstest.Must(replies.NextMsg(time.Minute))(t).Data, &reply))
	want(t, "the echoed id", reply.ID, "r1")
	if reply.OK {
		return "ok"
	}
	want(t, reply.Error, strings.HasSuffix(reply.Error, "nothing was changed"), true)
	return strings.Split(reply.Error, ":")[0]
}

// TestRailAuthorizesEveryRequest also shows that the id of an operation grants nothing, before or after it has run.
func TestRailAuthorizesEveryRequest(t *testing.T) {
	r := newRig(t, "single")
	ann, instance, op := r.agent("ann").Principal, newID(), cotal.Op{ID: "register", By: "local.manager"}
	natstest.OK(t, r.plane.BeginRegistration(t.Context(), op, cotal.Instance{Endpoint: "manager", ID: instance},
		natstest.Must(wire.ParsePrincipal(op.By))(t)))
	natstest.OK(t, r.plane.FinishRegistration(t.Context(), op, cotal.Revisions{Registration: 1}))
	body := func(op, instance string, epoch int) string {
		return fmt.Sprintf(`{"id": "r1", "op": "retire-lifecycle",
			"args": {"opId": %q, "serveEndpoint": "manager", "serveInstanceId": %q, "serveEpoch": %d}}`, op, instance, epoch)
	}
	good := body("despawn", instance, 1)
	for _, c := range []struct{ name, actor, uid, body, want, state string }{
		{"no command", "manager", ann.UID, `{"id": "r1"}`, api.BadRequest, active},
		{"another's registration", "other", ann.UID, good, api.PermissionDenied, active},
		{"no registration", "manager", ann.UID, body("despawn", newID(), 1), api.PermissionDenied, active},
		{"old epoch", "manager", ann.UID, body("despawn", instance, 0), api.Expired, active},
		{"wrong UID", "manager", newID(), good, api.Expired, active},
		{"the manager", "manager", ann.UID, good, "ok", retired},
		{"the same operation", "manager", ann.UID, good, "ok", retired},
		{"already retired", "manager", ann.UID, body("second", instance, 1), "ok", retired},
		{"its id from another caller", "other", ann.UID, good, api.PermissionDenied, retired},
		{"its id at an old epoch", "manager", ann.UID, body("despawn", instance, 0), api.Expired, retired},
	} {
		want(t, c.name, r.askRail(c.actor, ann.Principal, c.uid, c.body), c.want)
		want(t, c.name, natstest.Must(r.show(t.Context(), api.Who{Name: "ann"}))(t)[0].State, c.state)
	}
	natstest.OK(t, r.plane.RetireInstance(t.Context(), cotal.Op{ID: "remove", By: op.By}, cotal.Instance{Endpoint: "manager", ID: instance}))
	want(t, "a retired registration", r.askRail("manager", ann.Principal, ann.UID, good), api.PermissionDenied)
	stored := &nats.Msg{Subject: r.rail() + "retire-lifecycle.handle.a.b.c.d.e.f.g", Header: nats.Header{nats.JSStream: {"CHAT_main"}}}
	want(t, "a stored message", fmt.Sprint(r.answerRail(nil, "", stored)), "a stream sent the message, not the caller")
}
