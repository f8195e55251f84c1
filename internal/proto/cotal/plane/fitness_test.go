//go:build integration

package plane

import (
	"errors"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
)

func TestVerdictAges(t *testing.T) {
	r := newRig(t, "split")
	ann, unfit := r.agent("ann"), errors.New("below the floor")
	login := func() string { return code(r.exchanged(ann.Secret, api.Login{})) }
	activate := func(name string) string {
		return code(api.Activate.Call(t.Context(), r.admin, api.Activation{Operation: named(name)}))
	}
	plant := func(age time.Duration, unfit error) *verdict {
		v := &verdict{at: time.Now().Add(-age), unfit: unfit}
		r.fitness.last.Store(v)
		return v
	}

	young := plant(0, nil)
	want(t, "a login and an activation by a young verdict", login()+" "+activate("ben"), "ok ok")
	want(t, "the young verdict is kept", r.fitness.last.Load(), young)

	plant(0, unfit)
	want(t, "a login by a young refusal", login(), api.Unavailable)
	plant(31*time.Second, unfit)
	want(t, "a login after an old refusal", login(), "ok")

	aging := plant(16*time.Second, nil)
	want(t, "a login by an aging verdict", login(), "ok")
	natstest.Until(t, "a new verdict in the background", func() bool { return r.fitness.last.Load() != aging })

	r.config.Fit.Servers = 2 // from now on the doctor misses a server
	plant(0, nil)
	want(t, "an activation by a young pass", activate("eva"), "ok")
	plant(31*time.Second, nil)
	want(t, "an activation after an old pass", activate("joe"), api.Unavailable)
}

// TestLoginOutlastsAMissingServer shows that a connection ends with its login token, so that a client stays only if it gets the next one.
func TestLoginOutlastsAMissingServer(t *testing.T) {
	r := newRig(t, "split")
	ann := r.agent("local.ann")
	first := natstest.Must(r.exchanged(ann.Secret, api.Login{}))(t)
	r.config.Fit.Servers = 2 // from now on the doctor misses a server
	r.fitness.last.Store(nil)

	act := Act{Owner: "local", Actor: "ann", LifecycleUID: first.UID, CredentialID: first.CredentialID}
	var nc *nats.Conn
	natstest.Until(t, "a login with a brief token", func() bool {
		brief := natstest.Must(r.bearer(agentProfile, act, r.loginParams(api.Grants{}), time.Now().Add(2*time.Second)))(t)
		nc, _ = r.connect(withBearer(brief)...)
		return nc != nil
	})
	natstest.Until(t, "the connection to end with its token", nc.IsClosed)
	r.admitted(withBearer(natstest.Must(r.exchanged(ann.Secret, api.Login{}))(t)))
}
