package provision

import (
	"context"
	"errors"
	"math"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
)

const (
	working  = `"desired":{"origin":{"replicas":1}},`
	all      = `"leader":"n1","replicas":[{"name":"n2","current":true},{"name":"n3","current":true}]`
	behind   = `"leader":"n1","replicas":[{"name":"n2","current":true},{"name":"n3","lag":70}]`
	progress = `"leader":"n1","replicas":[{"name":"n2","current":true},{"name":"n3","lag":60}]`
	away     = `"leader":"n1","replicas":[{"name":"n2","current":true},{"name":"n3","offline":true}]`
)

func infoOf(t *testing.T, cluster, config string) *streamInfo {
	t.Helper()
	var info streamInfo
	if err := resources.Unmarshal([]byte(`{"cluster":{`+cluster+`},"config":`+config+`}`), &info); err != nil {
		t.Fatal(err)
	}
	return &info
}

// When a stream's replicas count as current. Servers before 2.15 do not report changes in progress.
func TestGrowth(t *testing.T) {
	type poll struct {
		Done, Nearer bool
		Seen         string
	}
	const three, consumers = "3 of 3 replicas are current", "3 of 3 replicas are current, but its consumers' replicas are not"
	for _, c := range []struct {
		name     string
		clusters []string
		want     []poll
	}{
		{"2.15", []string{working + behind, working + all, working + all, all}, []poll{
			{false, true, "2 of 3 replicas are current, n3 is 70 operations behind"}, {false, true, consumers}, {false, false, consumers}, {true, true, consumers}}},
		{"a busy stream at the end", []string{working + all, behind, all}, []poll{
			{false, true, consumers}, {false, false, "2 of 3 replicas are current, n3 is 70 operations behind"}, {true, true, consumers}}},
		{"a new replica that is called current before it holds anything", []string{all, behind, progress, away}, []poll{
			{false, true, consumers}, {false, false, "2 of 3 replicas are current, n3 is 70 operations behind"},
			{false, false, "2 of 3 replicas are current, n3 is 60 operations behind"}, {false, false, "2 of 3 replicas are current, n3 is offline"}}},
		{"nothing copied yet", []string{`"replicas":[{"name":"n1"}]`, `"leader":"n1"`, behind, progress}, []poll{
			{false, true, "0 of 3 replicas are current, no leader"}, {false, true, "1 of 3 replicas are current"},
			{false, true, "2 of 3 replicas are current, n3 is 70 operations behind"}, {false, true, "2 of 3 replicas are current, n3 is 60 operations behind"}}},
	} {
		t.Run(c.name, func(t *testing.T) {
			g := growth{want: 3, left: math.MaxInt64, declared: resources.Config{}}
			var got []poll
			for _, cluster := range c.clusters {
				g.poll = func(context.Context) (*streamInfo, error) { return infoOf(t, cluster, "{}"), nil }
				done, progress, err := g.next(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				got = append(got, poll{done, progress, g.seen})
			}
			if d := cmp.Diff(c.want, got); d != "" {
				t.Error(d)
			}
		})
	}
}

// On servers before 2.15, replicas must stay current for three seconds.
func TestGrowthOfOldServers(t *testing.T) {
	g := growth{want: 3, left: math.MaxInt64, poll: func(context.Context) (*streamInfo, error) { return infoOf(t, all, "{}"), nil }}
	looks := 1
	for ; looks < 100; looks++ {
		if done, _, err := g.next(t.Context()); done || err != nil {
			break
		}
	}
	if got, want := time.Duration(looks)*pollEvery, 3*time.Second; got != want {
		t.Errorf("current after %v, want %v", got, want)
	}
}

// A permanent error ends the wait, but an unreachable server does not.
func TestGrowthFails(t *testing.T) {
	denied := &DeniedError{Subject: "x"}
	for name, c := range map[string]struct {
		info *streamInfo
		err  error
		ends bool
	}{
		"denied":                    {nil, denied, true},
		"deleted":                   {nil, nil, true},
		"another setting came back": {infoOf(t, all, `{"max_msgs":5}`), nil, true},
		"no answer":                 {nil, errors.New("no answer in time"), false},
		"control":                   {infoOf(t, all, `{}`), nil, false},
	} {
		g := growth{want: 3, left: math.MaxInt64, reportsChanges: true, poll: func(context.Context) (*streamInfo, error) { return c.info, c.err }}
		if _, _, err := g.next(t.Context()); (err != nil) != c.ends {
			t.Errorf("%s: got %v, want an end %v", name, err, c.ends)
		}
	}
}

// TestChanging: which streams a later run waits for.
func TestChanging(t *testing.T) {
	for cluster, want := range map[string]bool{
		working + behind: true,
		working + all:    true,
		behind:           false, // a busy stream
		`"leader":"n1","replicas":[{"name":"n2","lag":1001}]`:                true,
		`"leader":"n1","replicas":[{"name":"n2","lag":1001,"offline":true}]`: false,
		`"desired":{"origin":{"replicas":3}},` + behind:                      false, // the stream is moving to other servers
		`"desired":{},` + all: false,
		all:                   false,
	} {
		if got := infoOf(t, cluster, "{}").Cluster.changing(3); got != want {
			t.Errorf("%s: got %v, want %v", cluster, got, want)
		}
	}
}
