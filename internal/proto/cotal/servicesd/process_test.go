//go:build integration

package servicesd_test

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"sync"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	. "github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/servicesd"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// start returns when the copy works or waits.
func start(t *testing.T, c servicesd.Config) (p *servicesd.Process, stop func()) {
	p = servicesd.New(c)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- p.Run(ctx) }()
	stop = sync.OnceFunc(func() { cancel(); OK(t, <-ended) })
	t.Cleanup(stop)
	Await(t, "the copy", p.Ready)
	return p, stop
}

func joined(t *testing.T, s *Space) ep.Incarnation {
	return Must(api.JoinServices.Call(t.Context(), s.Operator(), api.Done{}))(t).Incarnation
}

func TestCleanStopKeepsTheEpoch(t *testing.T) {
	t.Parallel()
	s := New(t, Options{Topology: "single"})
	first, stop := start(t, s.Copy())
	second, _ := start(t, s.Copy())
	if !first.Working() || second.Working() {
		t.Fatalf("working, got %t and %t, want only the first", first.Working(), second.Working())
	}
	stop()
	Await(t, "the second copy", second.Working)
	Must(s.Agent("alice", nil).Endpoint(t.Context(), ep.Delivery))(t)
	if epoch := joined(t, s).Epoch; epoch != 1 {
		t.Errorf("epoch, got %d, want 1", epoch)
	}
}

// The plane takes over only for the holder of the lease, or two copies could work in one epoch.
func TestReplacementNeedsTheLease(t *testing.T) {
	t.Parallel()
	s := New(t, Options{Topology: "single"})
	config := s.Copy()
	config.Holder = "first"
	start(t, config)
	before := joined(t, s)
	for _, want := range []struct {
		holder  string
		refused bool
		epoch   uint64
	}{{"other", true, 1}, {"first", false, 2}} {
		_, err := api.ReplaceServices.Call(t.Context(), s.Operator(), api.Replacement{Of: before, Holder: want.holder})
		if epoch := joined(t, s).Epoch; (err != nil) != want.refused || epoch < want.epoch || want.refused && epoch != want.epoch {
			t.Errorf("%s: got epoch %d and %v, want %+v", want.holder, epoch, err, want)
		}
	}
}

func TestACopyWithoutItsConnectionsIsNotReady(t *testing.T) {
	t.Parallel()
	s := New(t, Options{Topology: "single"})
	breaker := NewBreaker()
	p, _ := start(t, s.Copy(breaker.Option()))
	breaker.KillBefore(1)
	<-breaker.Tripped()
	Await(t, "the copy to be unready", func() bool { return !p.Ready() })
}

func TestLogins(t *testing.T) {
	t.Parallel()
	s, ctx := New(t, Options{}), t.Context()
	old := s.PlaneEnv()
	secret := Must(api.ServicesSecret.Call(ctx, s.Operator(), api.Done{}))(t)
	agentSecret, url := s.Secret("alice", nil)
	login := func(token, profile string, by ep.Incarnation) string {
		_, err := api.LoginService.Call(ctx, Must(api.Holder(url, token, nil))(t),
			api.ServiceLogin{By: by, Login: duty.Login{Profile: profile, Account: duty.InAuthority}})
		if failure, ok := errors.AsType[*api.Error](err); ok {
			return failure.Code
		}
		OK(t, err)
		return "admitted"
	}
	first := joined(t, s)
	for profile, want := range map[string]string{"auth-scanner": api.PermissionDenied, "records-scanner": api.PermissionDenied, "mapping-reader": "admitted"} {
		if got := login(secret, profile, first); got != want {
			t.Errorf("%s: got %s, want %s", profile, got, want)
		}
	}
	reader := Must(old.Connect(ctx, duty.Login{Profile: "mapping-reader", Account: duty.InAuthority}))(t)
	defer reader.Close()
	bob := s.Agent("bob", nil).Self()
	Must(old.Plane.Takeover(ctx, bob, 1))(t)
	if _, err := api.Manage.Call(ctx, s.Operator(), api.Management{By: first, Do: "issue", Name: "bob"}); err == nil {
		t.Error("the services got the file of an agent without a takeover")
	}

	remote := s.Copy()
	remote.Plane = Must(api.Holder(url, secret, nil))(t)
	_, stop := start(t, remote) // this copy cannot know that it is the first
	second := joined(t, s)
	_, stale := old.Plane.Takeover(ctx, bob, 2)
	if second.Epoch != 2 || reader.IsConnected() || ep.CodeOf(stale) != ep.Expired {
		t.Errorf("got epoch %d, an old connection that is %s, and %v, want the first epoch fenced", second.Epoch, reader.Status(), stale)
	}
	for _, e := range Must(api.ShowEndpoints.Call(ctx, s.Operator(), api.InstanceName{}))(t) {
		if i := e.Instances[0]; i.ID != second.Instance || i.Epoch != second.Epoch {
			t.Errorf("%s, got %+v, want %s", e.Endpoint, i, second)
		}
	}
	for i, c := range []struct{ got, want string }{
		{login(secret, "mapping-reader", second), "admitted"},
		{login(secret, "mapping-reader", first), api.Expired},
		{login(secret, "registration", second), api.PermissionDenied},
		{login(agentSecret, "mapping-reader", second), api.Unauthenticated},
		{login(secret+"0", "mapping-reader", second), api.Unauthenticated},
	} {
		if c.got != c.want {
			t.Errorf("login %d, got %s, want %s", i, c.got, c.want)
		}
	}
	stop()
	OK(t, s.Retire("local.manager"))
	if got := login(secret, "mapping-reader", joined(t, s)); got != api.Unauthenticated {
		t.Errorf("the secret of a retired lifecycle, got %s, want it refused", got)
	}
}

func TestDamagedStoreIsNamed(t *testing.T) {
	edit := func(t *testing.T, reader, writer *nats.Conn, get, put string, change func(config map[string]any) any) {
		var info struct{ Config map[string]any }
		OK(t, store.Request(t.Context(), reader, &nats.Msg{Subject: "$JS.API." + get}, &info))
		OK(t, store.Request(t.Context(), writer, &nats.Msg{Subject: "$JS.API." + put, Data: Must(json.Marshal(change(info.Config)))(t)}, nil))
	}
	for want, damage := range map[string]func(*testing.T, *Space){
		"stream EPF_main: it does not meet the contract's requirements: restore max_age": func(t *testing.T, s *Space) {
			edit(t, s.Dial("inspector", "authority", nil), s.Dial("replica-scaler", "authority", nil), "STREAM.INFO.EPF_main", "STREAM.UPDATE.EPF_main",
				func(config map[string]any) any { config["max_age"] = 3600e9; return config })
		},
		"policy.com_acme_ci.0: it has a deletion marker": func(t *testing.T, s *Space) {
			nc := s.Dial("registration", "authority", map[string]any{"endpoint": "com.acme.ci", "instance": strings.Repeat("a", 26)})
			Must(store.Bucket(nc, Name.Bucket("records")).Append(t.Context(), "policy.com_acme_ci.0", nil, nats.Header{"KV-Operation": {"DEL"}}))(t)
		},
		"durable fanout of CHAT_main": func(t *testing.T, s *Space) {
			nc := s.Dial("provisioner", "space", nil)
			edit(t, nc, nc, "CONSUMER.INFO.CHAT_main.fanout", "CONSUMER.CREATE.CHAT_main.fanout.cotal.main.chat.>",
				func(config map[string]any) any {
					config["max_deliver"] = 3
					return map[string]any{"stream_name": "CHAT_main", "config": config, "action": "update"}
				})
		},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			s := New(t, Options{})
			damage(t, s)
			ctx, cancel := context.WithTimeout(t.Context(), api.CallTime)
			defer cancel()
			err := servicesd.New(s.Copy()).Run(ctx)
			if refusal, ok := errors.AsType[*exit.Error](err); !ok || refusal.Code != 3 || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want a refusal with %q", err, want)
			}
		})
	}
}
