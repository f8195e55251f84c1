//go:build integration

package plane

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/broker/cotal/claim"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
)

func TestLongBarriersEndFilesAndBearers(t *testing.T) {
	for _, topology := range []string{"single", "split"} {
		t.Run(topology, func(t *testing.T) {
			r := newRig(t, topology)
			bystander, old := r.admitted(withCreds(r.agent("ben"))), r.agent("ann")
			for _, barrier := range []api.Route[api.Operation, api.Outcome]{api.Takeover, api.Retire} {
				bearer := natstest.Must(r.exchanged(old.Secret, api.Login{}))(t)
				byFile, byLogin := r.admitted(withCreds(old)), r.admitted(withBearer(bearer))
				next := natstest.Must(barrier.Call(t.Context(), r.admin, named("ann")))(t)
				want(t, "both connections are gone", byFile.Flush() != nil && byLogin.Flush() != nil, true)
				if barrier == api.Retire {
					r.admitted(withCreds(r.agent("ann")))
				}
				r.denied(withCreds(old))
				r.denied(withBearer(bearer))
				want(t, "the old secret", code(r.exchanged(old.Secret, api.Login{})), api.Expired)
				old = next
			}
			natstest.OK(t, bystander.Flush())
		})
	}
}

func TestLongAskingAtOnceIsOneOperation(t *testing.T) {
	r := newRig(t, "split")
	together := func(epoch uint64, ask func() (api.Outcome, error)) {
		var group sync.WaitGroup
		answers := make([]string, 8)
		for i := range answers {
			group.Go(func() { out, err := ask(); answers[i] = fmt.Sprint(out.Principal.UID, out.Principal.Epoch, err) })
		}
		group.Wait()
		for _, answer := range answers {
			want(t, "answer", answer, fmt.Sprint(natstest.Must(r.show(t.Context(), api.Who{}))(t)[0].UID, epoch, nil))
		}
	}
	ann := named("ann")
	ann.ID = "move"
	together(1, func() (api.Outcome, error) {
		return api.Activate.Call(t.Context(), r.admin, api.Activation{Operation: ann})
	})
	together(2, func() (api.Outcome, error) { return api.Takeover.Call(t.Context(), r.admin, ann) })
	together(2, func() (api.Outcome, error) { return api.Retire.Call(t.Context(), r.admin, ann) })
}

func (r *rig) probe(path string) *httptest.ResponseRecorder {
	answer := httptest.NewRecorder()
	r.Endpoints().ServeHTTP(answer, httptest.NewRequest(http.MethodGet, path, nil))
	return answer
}

func TestLongRestartAndFence(t *testing.T) {
	r := newRig(t, "split")
	ann := r.agent("ann")
	if _, err := Start(r.config); !errors.Is(err, claim.ErrHeld) {
		t.Fatalf("a second plane: got %v, want ErrHeld", err)
	}
	natstest.OK(t, r.stop())
	r.start(r.config)
	r.admitted(withBearer(natstest.Must(r.exchanged(ann.Secret, api.Login{}))(t)))
	want(t, "/readyz", r.probe("/readyz").Code, http.StatusOK)
	for _, line := range []string{`cotalctl_plane_calls_total{code="ok",route="/v1/exchange"} 1`, "cotalctl_callout_ready 1"} {
		want(t, line, strings.Contains(r.probe("/metrics").Body.String(), line), true)
	}
	natstest.OK(t, r.broker.Shutdown())
	if err := r.Wait(t.Context()); !errors.Is(err, claim.ErrFenced) {
		t.Errorf("without its server: got %v, want ErrFenced", err)
	}
	want(t, "an exchange behind the fence", code(r.exchanged(ann.Secret, api.Login{})), api.Unavailable)
	natstest.Until(t, "not ready", func() bool { return r.probe("/readyz").Code == http.StatusServiceUnavailable })
}

func TestLongCredentialsAreRenewed(t *testing.T) {
	r := newRig(t, "split")
	nc := natstest.Must(r.keep(t.Context(), servicehandle.Duty{Profile: readerProfile, TTL: 2 * time.Second}))(t)
	natstest.Until(t, "a read after three expiries", func() bool {
		_, err := nc.Request("$JS.API.STREAM.INFO.KV_cotal_auth_main", nil, time.Second)
		return err == nil && nc.Stats().Reconnects >= 3
	})
	file := &readerFile{server: r.Server}
	first := string(natstest.Must(file.current())(t))
	want(t, "kept until it is due", string(natstest.Must(file.current())(t)) == first, true)
	file.due = time.Now()
	want(t, "renewed when it is due", string(natstest.Must(file.current())(t)) != first, true)
}
