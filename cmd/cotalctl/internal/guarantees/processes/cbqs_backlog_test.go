//go:build integration && unix

package processes

import (
	"encoding/json"
	"encoding/pem"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/broker/cbqs/client/clienttest"
	"github.com/cotalctl/cotalctl/broker/cbqs/keyfile"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cbqstest"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

func TestCBQSGroupShowHasTheBacklog(t *testing.T) {
	t.Parallel()
	space := newCBQSSpace(t, cbqstest.Options{})
	broker := space.Serve()
	for _, name := range []string{"one lane", "three lanes"} { // in turn, because each moves the clock
		t.Run(name, func(t *testing.T) { showBacklog(newCBQSUser(t, space, broker), name != "one lane") })
	}
}

func showBacklog(u *cbqsUser, lanes bool) {
	if lanes {
		u.run(0, "lane create")
		u.run(0, "lane create")
	}
	add := func(n int) {
		if lanes {
			u.append(1, 3, 10)
			defer u.append(2, 2, 10)
		}
		u.append(0, n, 10)
	}
	u.run(0, "group create --deadline 10m")
	u.shows("1", 0, 0, 0)
	add(4)
	u.shows("1", 4, 0, 0)
	u.space.Advance(6 * time.Minute)
	add(7)
	u.shows("1", 11, 0, 0)
	u.space.Advance(6 * time.Minute) // the first four are past their deadline
	u.shows("1", 7, 0, 0)

	other, leases := u.lease(0, 1, 4)
	natstest.Must(other.Do(u.Context(), &cbqs.Ack{Lease: leases[0]}))(u)
	natstest.Must(other.Do(u.Context(), &cbqs.Nack{Lease: leases[1]}))(u)
	u.shows("1", 3, 2, 1)
	var got map[string]any
	natstest.OK(u, json.Unmarshal([]byte(u.run(0, "group show 1 -o json")), &got))
	want := []any{3.0, 2.0, 1.0, nil, nil}
	if diff := cmp.Diff(want, []any{got["waiting"], got["leased"], got["resting"], got["uncounted"], got["stalled"]}); diff != "" {
		u.Error(diff)
	}

	u.space.Advance(time.Minute) // the leases expire
	u.shows("1", 6, 0, 0)
	u.space.Advance(4 * time.Minute)
	u.shows("1", 0, 0, 0)
	if lanes {
		u.run(0, "group create --lane 1")
		u.shows("2 --lane 1", 6, 0, 0)
		u.run(3, "group show 2", "GroupNotFound")
	}
}

func TestCBQSGroupReports(t *testing.T) {
	withCBQSUsers(t, map[string]func(*cbqsUser){
		"all leases are held elsewhere": func(u *cbqsUser) {
			u.append(0, 5, 10)
			u.run(0, "group create --max-in-flight 2")
			other, leases := u.lease(0, 1, 2)
			const cause = "Backpressure (3914): the group has reached max_in_flight"
			if out := u.run(3, "consume --group 1 --idle 20ms", "the group is stalled; records that wait: 3", cause); out != "" {
				u.Errorf("it has printed %q", out)
			}
			if out := u.run(0, "group show 1"); !strings.Contains(out, cause) {
				u.Errorf("group show lacks the cause:\n%s", out)
			}
			natstest.Must(other.Do(u.Context(), &cbqs.Ack{Lease: leases[0]}))(u)
			u.hasOnce(u.run(0, "consume --group 1 --idle 20ms", "the group has not finished; leased: 1"), 3, 5)
		},
		"a suspended account": func(u *cbqsUser) {
			u.append(0, 2, 10)
			u.run(0, "group create")
			s := u.session()
			stalled := func() cbqs.Code {
				return natstest.Must(s.Do(u.Context(), &cbqs.GetBacklog{GroupID: 1}))(u).(*cbqs.Backlog).Stalled
			}
			before := stalled()
			u.stream.Suspend()
			if after := stalled(); before != 0 || after != cbqs.AccountSuspended {
				u.Errorf("got %v before, and %v after", before, after)
			}
		},
		"more than one request reads": func(u *cbqsUser) {
			u.run(0, "lane create")
			u.run(0, "group create")
			u.append(0, 24, 500_000)
			var got struct{ Waiting, Uncounted int }
			natstest.OK(u, json.Unmarshal([]byte(u.run(0, "group show 1 -o json")), &got))
			if got.Waiting == 0 || got.Uncounted == 0 || got.Waiting+got.Uncounted != 24 {
				u.Errorf("got %+v of 24 records", got)
			}
		},
	})
}

// foreignProvider serves a script as another implementation of CBQS, and returns the flags of a consumer there.
func foreignProvider(t *testing.T, script clienttest.Script) []string {
	s := clienttest.Serve(t, clienttest.Script(func(p *clienttest.Peer, r *cbqs.Request) {
		switch r.Body.(type) {
		case *cbqs.DeferAttempts, *cbqs.ListGivenUp, *cbqs.Redeliver:
			p.Refuse(r, cbqs.UnknownMethod)
		default:
			script(p, r)
		}
	}))
	s.Grant.Verbs = cbqs.VerbConsume | cbqs.VerbAcknowledge
	dir := t.TempDir()
	key, grant, ca := filepath.Join(dir, "key"), filepath.Join(dir, "grant"), filepath.Join(dir, "ca")
	natstest.OK(t, keyfile.WriteKey(key, s.Holder))
	natstest.OK(t, keyfile.WriteGrant(grant, s.Grant))
	natstest.OK(t, os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}), 0o600))
	return []string{"--url", s.Endpoint, "--allow-loopback", "--tlsca", ca, "--key", key, "--grant", grant}
}

// Other brokers do not have GetBacklog.
func TestCBQSProviderWithoutBacklog(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		command      string
		refusal      cbqs.Code
		code         int
		stdout, note string
	}{
		{"group show 1", cbqs.UnknownMethod, 0, "max_attempts", "the provider does not report a group's backlog"},
		{"group show 1", cbqs.Internal, 1, "", "GetBacklog: Internal"},
		{"consume --group 1 --idle 10ms", cbqs.UnknownMethod, 0, "", ""},
		{"consume --group 1 --idle 10ms", cbqs.Internal, 1, "", "GetBacklog: Internal"},
	} {
		provider := foreignProvider(t, func(p *clienttest.Peer, r *cbqs.Request) {
			switch r.Body.(type) {
			case *cbqs.GetGroup:
				p.Reply(r, &cbqs.Group{Config: cbqs.GroupConfig{GroupID: 1}})
			case *cbqs.GetBacklog:
				p.Refuse(r, c.refusal)
			default:
				p.Reply(r, &cbqs.OK{})
			}
		})
		var out, notes strings.Builder
		args := append(strings.Fields("cbqs "+c.command), provider...)
		code := root.Run(args, nil, &out, &notes)
		if code != c.code || !strings.Contains(out.String(), c.stdout) || strings.Contains(out.String(), "waiting") ||
			!strings.Contains(notes.String(), c.note) {
			t.Errorf("%s after %v: got exit code %d, %q and %q", c.command, c.refusal, code, &out, &notes)
		}
	}
}
