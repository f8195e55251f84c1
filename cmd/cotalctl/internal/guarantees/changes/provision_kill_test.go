//go:build integration && unix

package changes

import (
	"encoding/json"
	"errors"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestKilledSpaceConverges(t *testing.T) {
	t.Parallel()
	reference := filepath.Join(t.TempDir(), "D")
	events := rig.Child(t, "space", reference, 0)
	want := spaceState(t, reference)
	files, actions := 0, 0
	for _, e := range events {
		if strings.HasPrefix(e, "file ") {
			files++
		} else {
			actions++
		}
	}
	if files < 10 || actions < 15 {
		t.Fatalf("got %d files and %d actions, want at least 10 and 15: %v", files, actions, events)
	}
	for _, at := range rig.KillPoints(t, events) {
		t.Run(strconv.Itoa(at), func(t *testing.T) {
			t.Parallel()
			t.Logf("killed after %s", events[at-1])
			dir := filepath.Join(t.TempDir(), "D")
			rig.Child(t, "space", dir, at)
			rig.Command(t, 0, "provision", "space", "main", "--dir", dir)
			if d := cmp.Diff(want, spaceState(t, dir)); d != "" {
				t.Errorf("(-uninterrupted +converged):\n%s", d)
			}
			if left, err := filepath.Glob(filepath.Join(dir, "spaces", "main", "*.making")); err != nil || len(left) > 0 {
				t.Errorf("left %v (%v)", left, err)
			}
		})
	}
}

// TestKilledBesideRunningBroker kills provisioning while the directory's broker keeps running. The next run must finish the space.
func TestKilledBesideRunningBroker(t *testing.T) {
	t.Parallel()
	base, _ := rig.Provisioned(t, "other")
	scenario := func(t *testing.T, at int) (events []string, state map[string]string) {
		t.Helper()
		dir := filepath.Join(t.TempDir(), "D")
		rig.CopyTree(t, base, dir)
		rig.Visit(t, dir, func(d *keydir.Dir, url string) {
			events = rig.Child(t, "space", dir, at)
			rig.Command(t, 0, "provision", "space", "main", "--dir", dir)
			state = spaceStateAt(t, d, url)
		})
		return events, state
	}
	events, want := scenario(t, 0)
	if len(events) < 20 {
		t.Fatalf("got %d events, want at least 20: %v", len(events), events)
	}
	for _, at := range rig.KillPoints(t, events) {
		t.Run(strconv.Itoa(at), func(t *testing.T) {
			t.Parallel()
			t.Logf("killed after %s", events[at-1])
			_, got := scenario(t, at)
			if d := cmp.Diff(want, got); d != "" {
				t.Errorf("(-uninterrupted +converged):\n%s", d)
			}
		})
	}
}

// TestKilledScopedConverges kills provision scoped and deprovision scoped. The next run must finish, and leave no unused seed.
func TestKilledScopedConverges(t *testing.T) {
	t.Parallel()
	base, _ := rig.Provisioned(t, "main")
	with := filepath.Join(t.TempDir(), "D")
	rig.CopyTree(t, base, with)
	rig.Command(t, 0, scopedArgs("provision", with)...)
	for _, tt := range []struct {
		op, verb, from string
		files          int
	}{{"scoped", "provision", base, 3}, {"deprovision-scoped", "deprovision", with, 2}} {
		t.Run(tt.op, func(t *testing.T) {
			t.Parallel()
			reference := filepath.Join(t.TempDir(), "D")
			rig.CopyTree(t, tt.from, reference)
			events := rig.Child(t, tt.op, reference, 0)
			want := scopedState(t, reference)
			if len(events) <= tt.files { // "planned", the record, the account's JWT and, for provision, the seed
				t.Fatalf("got events %v, want more than %d", events, tt.files)
			}
			for at, event := range events {
				dir := filepath.Join(t.TempDir(), strconv.Itoa(at))
				rig.CopyTree(t, tt.from, dir)
				rig.Child(t, tt.op, dir, at+1)
				if rec, err := record.Read(dir, "main"); err != nil {
					t.Fatal(err)
				} else if _, there := rec.ScopedKey("agent"); there || tt.verb == "provision" {
					rig.Command(t, 0, scopedArgs(tt.verb, dir)...)
				}
				if d := cmp.Diff(want, scopedState(t, dir)); d != "" {
					t.Errorf("killed after %s (-uninterrupted +converged):\n%s", event, d)
				}
			}
		})
	}
}

func scopedArgs(verb, dir string) []string {
	args := []string{verb, "scoped", "agent", "--dir", dir}
	if verb == "provision" {
		args = append(args, "--set", "reads=mediated")
	}
	return args
}

// scopedState asserts that another run plans nothing. It returns the numbers of seeds and signing keys, and each scope's publish list.
func scopedState(t *testing.T, dir string) map[string]string {
	t.Helper()
	out := spaceState(t, dir)
	for k := range out {
		if k != "seeds" {
			delete(out, k)
		}
	}
	rec, err := record.Read(dir, "main")
	natstest.OK(t, err)
	d, err := keydir.Open(dir)
	natstest.OK(t, err)
	acc, err := d.Account("main", "")
	natstest.OK(t, err)
	out["signing keys"] = strconv.Itoa(len(acc.Claims.SigningKeys))
	for _, k := range rec.Scoped {
		key, _, scope, err := d.ScopedSigner("main", "", k.Key)
		natstest.OK(t, err)
		key.Wipe()
		out["scope "+k.Name] = strings.Join(scope.Template.Pub.Allow, " ")
	}
	return out
}

// spaceState asserts that another run plans nothing, and returns the space's contents.
func spaceState(t *testing.T, dir string) (out map[string]string) {
	t.Helper()
	rig.Visit(t, dir, func(d *keydir.Dir, url string) { out = spaceStateAt(t, d, url) })
	return out
}

func spaceStateAt(t *testing.T, d *keydir.Dir, url string) map[string]string {
	t.Helper()
	plan, _ := rig.Command(t, 0, "provision", "space", "main", "--dir", d.Path(), "--plan", "-o", "json")
	rig.WantOnlyNone(t, plan)
	out := rig.WholeInventory(t, d, url)
	names, err := filepath.Glob(filepath.Join(d.Path(), "keys", "keys", "*", "*", "*.nk"))
	natstest.OK(t, err)
	out["seeds"] = strconv.Itoa(len(names)) // detects a seed that a killed run left behind
	return out
}

// filled returns the directory of a space with three direct messages.
func filled(t *testing.T) string {
	t.Helper()
	dir, _ := rig.Provisioned(t, "main")
	send(t, dir, 3)
	return dir
}

// send stores direct messages to alice.
func send(t *testing.T, dir string, n int) {
	t.Helper()
	rig.Visit(t, dir, func(d *keydir.Dir, url string) {
		js := rig.Admin(t, d, url, "main", "")
		for range n {
			if _, err := js.Publish("cotal.main.inst.local.alice.local.bob", []byte("hello")); err != nil {
				t.Fatal(err)
			}
		}
	})
}

func TestKilledPrincipalConverges(t *testing.T) {
	t.Parallel()
	base := filled(t)
	reference := filepath.Join(t.TempDir(), "D")
	rig.CopyTree(t, base, reference)
	events := rig.Child(t, "principal", reference, 0)
	want := principalState(t, reference, "provision", 3)
	if len(events) != 5 { // the events are: planned, the ACL row, dm_, dlv_ and svc_
		t.Fatalf("got events %v, want 5", events)
	}
	for at := range len(events) {
		t.Run(events[at], func(t *testing.T) {
			t.Parallel()
			dir := filepath.Join(t.TempDir(), "D")
			rig.CopyTree(t, base, dir)
			rig.Child(t, "principal", dir, at+1)
			if at > 0 { // once the lifecycle is recorded, messages sent before the next run belong to it
				send(t, dir, 2)
			}
			rig.Command(t, 0, rig.PrincipalArgs("provision", dir)...)
			if d := cmp.Diff(want, principalState(t, dir, "provision", 3)); d != "" {
				t.Errorf("(-uninterrupted +converged):\n%s", d)
			}
		})
	}
}

func TestKilledDeprovisionConverges(t *testing.T) {
	t.Parallel()
	base := filled(t)
	rig.Command(t, 0, rig.PrincipalArgs("provision", base)...)
	reference := filepath.Join(t.TempDir(), "D")
	rig.CopyTree(t, base, reference)
	events := rig.Child(t, "deprovision", reference, 0)
	want := principalState(t, reference, "deprovision", 0)
	if len(events) != 4 { // the events are: planned, dm_, dlv_ and the ACL row
		t.Fatalf("got events %v, want 4", events)
	}
	for at := range len(events) {
		t.Run(events[at], func(t *testing.T) {
			t.Parallel()
			dir := filepath.Join(t.TempDir(), "D")
			rig.CopyTree(t, base, dir)
			rig.Child(t, "deprovision", dir, at+1)
			rig.Command(t, 0, rig.PrincipalArgs("deprovision", dir)...)
			if d := cmp.Diff(want, principalState(t, dir, "deprovision", 0)); d != "" {
				t.Errorf("(-uninterrupted +converged):\n%s", d)
			}
		})
	}
}

// TestKilledEndpointConverges kills provision endpoint and deprovision endpoint. The next run must finish.
func TestKilledEndpointConverges(t *testing.T) {
	t.Parallel()
	base, _ := rig.Provisioned(t, "main")
	durables := []string{"consumer EPF_main/eff_com_acme_deploy", "consumer EPW_main/pool_com_acme_deploy_builds",
		"consumer EPT_main/fire_a1a1a1a1a1a1a1a1a1a1a1a1a1-com_acme_deploy"}
	for _, tt := range []struct {
		op, verb, done string
		from           func(t *testing.T, dir string)
	}{
		{"endpoint", "provision", "create ", func(*testing.T, string) {}},
		{"deprovision-endpoint", "deprovision", "delete ", func(t *testing.T, dir string) { rig.Command(t, 0, endpointArgs("provision", dir)...) }},
	} {
		t.Run(tt.op, func(t *testing.T) {
			t.Parallel()
			start := filepath.Join(t.TempDir(), "D")
			rig.CopyTree(t, base, start)
			tt.from(t, start)
			reference := filepath.Join(t.TempDir(), "D")
			rig.CopyTree(t, start, reference)
			events := rig.Child(t, tt.op, reference, 0)
			want := endpointState(t, reference, tt.verb)
			wantEvents := []string{"planned"}
			for _, d := range durables {
				wantEvents = append(wantEvents, tt.done+d)
				if _, there := want[d]; there != (tt.verb == "provision") {
					t.Errorf("%s: there is %v after %s", d, there, tt.verb)
				}
			}
			if d := cmp.Diff(wantEvents, events); d != "" {
				t.Fatalf("events (-want +got):\n%s", d)
			}
			for at := range events {
				dir := filepath.Join(t.TempDir(), strconv.Itoa(at))
				rig.CopyTree(t, start, dir)
				rig.Child(t, tt.op, dir, at+1)
				rig.Command(t, 0, endpointArgs(tt.verb, dir)...)
				if d := cmp.Diff(want, endpointState(t, dir, tt.verb)); d != "" {
					t.Errorf("killed after %s (-uninterrupted +converged):\n%s", events[at], d)
				}
			}
		})
	}
}

func endpointArgs(verb, dir string, more ...string) []string {
	return append([]string{verb, "endpoint", "--dir", dir, "--space", "main", "-f", rig.ServeFile}, more...)
}

// endpointState asserts that another run plans nothing, and returns the space's contents.
func endpointState(t *testing.T, dir, verb string) (out map[string]string) {
	t.Helper()
	rig.Visit(t, dir, func(d *keydir.Dir, url string) {
		plan, _ := rig.Command(t, 0, endpointArgs(verb, dir, "--plan", "-o", "json")...)
		rig.WantOnlyNone(t, plan)
		out = rig.WholeInventory(t, d, url)
	})
	return out
}

// principalState asserts that another run plans nothing, and returns the space's contents. The durable must start right after the recorded
// frontier; for frontier 0, neither may exist.
func principalState(t *testing.T, dir, verb string, frontier uint64) map[string]string {
	t.Helper()
	var out map[string]string
	rig.Visit(t, dir, func(d *keydir.Dir, url string) {
		plan, _ := rig.Command(t, 0, rig.PrincipalArgs(verb, dir, "--plan", "-o", "json")...)
		rig.WantOnlyNone(t, plan)
		js := rig.Admin(t, d, url, "main", "")
		out = rig.WholeInventory(t, d, url)
		record, recorded := out["record cotal_acl_main/local-alice-"+strings.Repeat("a", 26)]
		durable, err := js.ConsumerInfo("DM_main", "dm_local-alice-"+strings.Repeat("a", 26))
		if frontier == 0 {
			if recorded || !errors.Is(err, nats.ErrConsumerNotFound) {
				t.Errorf("record %q and durable (%v) are still there", record, err)
			}
			return
		}
		var row struct {
			ActivationFrontier struct{ DM uint64 }
		}
		if err := errors.Join(err, json.Unmarshal([]byte(record), &row)); err != nil {
			t.Fatalf("record %q: %v", record, err)
		}
		if row.ActivationFrontier.DM != frontier || durable.Config.OptStartSeq != frontier+1 {
			t.Errorf("frontier %d and start %d, want %d and %d", row.ActivationFrontier.DM, durable.Config.OptStartSeq, frontier, frontier+1)
		}
	})
	return out
}
