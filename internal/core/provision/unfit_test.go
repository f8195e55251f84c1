//go:build integration

package provision_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// checkUnfit compares WhyUnfit with the servers' answer to a request that creates a stream, or a consumer of the stream S.
func (want objection) checkUnfit(t *testing.T, servers []*natstest.Server, api, config string) {
	t.Helper()
	var all []provision.Capacity
	for _, s := range servers {
		o := s.Options()
		most := o.JetStreamLimits
		all = append(all, provision.Capacity{Server: s.Name(), Clustered: s.JetStreamIsClustered(), Cluster: s.ClusterName(), Tags: o.Tags,
			MostDuplicates: most.Duplicates, MostAckPending: int64(most.MaxAckPending), MostBatch: int64(most.MaxRequestBatch)})
	}
	body := config
	if strings.HasPrefix(api, "CONSUMER.") {
		body = `{"stream_name":"S","config":` + config + "}"
	}
	nc := servers[0].Connect(t, servers[0].User(t, jwt.Permissions{}))
	reply := natstest.Must(nc.Request("$JS.API."+api, []byte(body), natstest.Patience))(t)
	var answer struct{ Error struct{ Description string } }
	natstest.OK(t, json.Unmarshal(reply.Data, &answer))

	got := objection{provision.WhyUnfit(natstest.Must(resources.Decode([]byte(config)))(t), all), answer.Error.Description}
	fits := func(got, want string) bool { return strings.Contains(got, want) && (got == "") == (want == "") }
	if !fits(got.plan, want.plan) || !fits(got.server, want.server) {
		t.Errorf("%s: got %q, want %q", config, got, want)
	}
}

func TestUnfitForOneServer(t *testing.T) {
	t.Parallel()
	one := natstest.Start(t, func(o *server.Options) {
		o.JetStreamLimits = server.JSLimitOpts{Duplicates: time.Second, MaxAckPending: 10, MaxRequestBatch: 5}
	})
	for _, c := range []struct {
		api, config string
		want        objection
	}{
		{"STREAM.CREATE.S", `{"name":"S","duplicate_window":1000000001}`, objection{"duplicate_window", "server limit"}},
		{"STREAM.CREATE.S", `{"name":"S","duplicate_window":1000000000}`, accepted},
		{"STREAM.CREATE.P", `{"name":"P","placement":{"cluster":"other","tags":["ssd"]}}`, accepted},
		{"CONSUMER.CREATE.S", `{"ack_policy":"explicit","max_ack_pending":11}`, objection{"max_ack_pending", "max ack pending"}},
		{"CONSUMER.CREATE.S", `{"ack_policy":"explicit","max_ack_pending":10}`, accepted},
		{"CONSUMER.CREATE.S", `{"ack_policy":"explicit","max_ack_pending":-1}`, accepted},
		{"CONSUMER.CREATE.S", `{"max_batch":6}`, objection{"max_batch", "max request batch"}},
		{"CONSUMER.CREATE.S", `{"max_batch":5}`, accepted},
	} {
		c.want.checkUnfit(t, []*natstest.Server{one}, c.api, c.config)
	}
}

func TestUnfitPlacements(t *testing.T) {
	t.Parallel()
	cluster := natstest.StartCluster(t, 3, func(o *server.Options) { o.Tags.Add("ssd", "at-"+o.ServerName) })
	first := "at-" + cluster[0].Name()
	fitsOnly := func(n int) objection { return objection{fmt.Sprint("fits ", n, " server"), "no suitable peers"} }
	for i, c := range []struct {
		placement string
		replicas  int
		want      objection
	}{
		{`"tags":["SSD"]`, 1, accepted},
		{`"tags":["ssd","tape"]`, 1, fitsOnly(0)},
		{`"tags":["` + first + `"]`, 1, accepted},
		{`"tags":["` + first + `"]`, 2, fitsOnly(1)},
		{`"tags":["!` + first + `"]`, 1, accepted},
		{`"tags":["!` + first + `"]`, 3, fitsOnly(2)},
		{`"cluster":"` + cluster[0].ClusterName() + `"`, 1, accepted},
		{`"cluster":"other"`, 1, fitsOnly(0)},
	} {
		config := fmt.Sprintf(`{"name":"S%d","num_replicas":%d,"placement":{%s}}`, i, c.replicas, c.placement)
		c.want.checkUnfit(t, cluster, fmt.Sprint("STREAM.CREATE.S", i), config)
	}
}
