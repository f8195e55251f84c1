//go:build integration

package evictor

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/wire/ep"
)

func classRail(command string) string { return "cotal.main.ep.one.delivery." + command + ".>" }

func TestSilenceIsUnknown(t *testing.T) {
	r := newRig(t, "split")
	if v, err := r.client.PrincipalLiveness(t.Context(), alice); v != Unknown || !errors.Is(err, nats.ErrNoResponders) {
		t.Errorf("without an evictor: got %s, %v", v, err)
	}
	silent := must.Get(r.serving.QueueSubscribeSync(classRail(holderCommand), "delivery"))
	must.Get(0, r.serving.Flush())
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if v, err := r.client.PrincipalLiveness(ctx, alice); v != Unknown || !errors.Is(err, ErrUnavailable) {
		t.Errorf("with a silent evictor: got %s, %v", v, err)
	}
	must.Get(0, silent.Unsubscribe())
	r.serve()
	r.want("gone <nil>")(r.client.PrincipalLiveness(t.Context(), alice))
}

func TestClientRefusesAnswers(t *testing.T) {
	r := newRig(t, "split")
	answers := make(chan string, 1)
	for _, command := range []string{evictCommand, holderCommand, claimCommand} {
		must.Get(r.serving.QueueSubscribe(classRail(command), "delivery", func(msg *nats.Msg) {
			var request ep.Request
			must.Get(0, ep.Unmarshal(msg.Data, &request))
			reply := `{"v":1,"id":"` + request.ID + `","ok":true,"data":` + <-answers + `}`
			must.Get(0, r.serving.Publish(must.Get(ep.ParseAddress(msg.Subject)).Reply(ep.Incarnation{Instance: uid, Epoch: 3}), []byte(reply)))
		}))
	}
	must.Get(0, r.serving.Flush())
	query := claim{absent(), absent()}
	good := string(must.Get(json.Marshal(claimState{query, Gone, Gone, scan{Complete: true}})))
	for _, edit := range [][2]string{
		{`"complete":true`, `"complete":false`}, {`"complete":true`, `"complete":false,"complete":true`}, {`"complete"`, `"Complete"`},
		{`"gone"`, `"unknown"`}, {`"gone"`, `"dead"`}, {`"gone"`, `null`}, {`,"reason":""`, ``},
		{`"cid":7`, `"cid":8`}, {`"cid":7`, `"cid":7,"more":1`},
	} {
		answers <- strings.Replace(good, edit[0], edit[1], 1)
		if a, b, err := r.client.PlaneLiveness(t.Context(), query.Ledger, query.Records); a != Unknown || b != Unknown || err == nil {
			t.Errorf("%s: got %s, %s, %v", edit, a, b, err)
		}
	}
	answers <- good
	r.want("gone gone <nil>")(r.client.PlaneLiveness(t.Context(), query.Ledger, query.Records))
	for complete, want := range map[string]string{"true": "gone <nil>", "false": "unknown the evictor cannot tell"} {
		answers <- `{"query":{"principal":"local.alice"},"verdict":"gone","complete":` + complete + `,"reason":""}`
		r.want(want)(r.client.PrincipalLiveness(t.Context(), alice))
	}
	answers <- `{"query":{"principal":"local.bob"},"verdict":"gone","complete":true,"reason":""}`
	r.want("unknown " + errForeign.Error())(r.client.PrincipalLiveness(t.Context(), alice))
	answers <- `{"query":{"principal":"local.alice","only":["uid:x"]},"evicted":0}`
	r.want("0 " + errForeign.Error())(r.client.Evict(t.Context(), alice))
}
