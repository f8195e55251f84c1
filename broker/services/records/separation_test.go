//go:build integration

package records_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/broker/services/records"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal/store"
)

// Each kind of record has its own logins, and its own durable, which receives no other kind (§13.9).
func TestOneWriterForEachKind(t *testing.T) {
	s := cotaltest.New(t, cotaltest.Options{})
	env, logins := s.Env(), map[string][]string{}
	connect := env.Connect
	env.Connect = func(ctx context.Context, l duty.Login) (*nats.Conn, error) {
		if l.Profile == "record-writer" {
			kind := fmt.Sprint(l.Params["kind"])
			logins[kind] = append(logins[kind], l.Account)
		}
		return connect(ctx, l)
	}
	s.ServicesIn(env, records.Start)
	both := []string{duty.InSpace, duty.InAuthority}
	if diff := cmp.Diff(map[string][]string{"svc": both, "goal": both, "cp": both}, logins); diff != "" {
		t.Errorf("logins (-want +got):\n%s", diff)
	}

	var list struct{ Consumers []nats.ConsumerInfo }
	request := &nats.Msg{Subject: "$JS.API.CONSUMER.LIST." + cotaltest.Name.Stream("EPR")}
	cotaltest.OK(t, store.Request(t.Context(), s.Dial("inspector", "space", nil), request, &list))
	filters := map[string]string{}
	for _, c := range list.Consumers {
		filters[c.Name] = c.Config.FilterSubject
	}
	want := map[string]string{
		"recw_main-svc":  "cotal.main.epr.*.*.*.svc.>",
		"recw_main-goal": "cotal.main.epr.*.*.*.goal.>",
		"recw_main-cp":   "cotal.main.epr.*.*.*.cp.>",
	}
	if diff := cmp.Diff(want, filters); diff != "" {
		t.Errorf("durables (-want +got):\n%s", diff)
	}
}
