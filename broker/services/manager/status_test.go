package manager

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// history returns a status with restarts of the epochs 1, 2, … at the given seconds.
func history(state string, epoch uint64, seconds ...int64) *ep.ServiceStatus {
	s := &ep.ServiceStatus{Epoch: epoch, State: state}
	for i, at := range seconds {
		if at >= 0 {
			s.Restarts = append(s.Restarts, ep.Restart{Epoch: uint64(i + 1), At: at * 1000})
		}
	}
	return s
}

func TestRestartNotes(t *testing.T) {
	const gone = -1
	for name, c := range map[string]struct {
		old    *ep.ServiceStatus
		dying  uint64
		now    int64
		policy ep.Policy
		want   *ep.ServiceStatus
		code   ep.Code
	}{
		"the third":           {old: history(ep.Ready, 3, 1, 2), dying: 3, now: 3, want: history(ep.Restarting, 3, 1, 2, 3)},
		"the fourth":          {old: history(ep.Ready, 4, 1, 2, 3), dying: 4, now: 60, want: history(ep.Escalated, 4, 1, 2, 3, 60)},
		"after the window":    {old: history(ep.Ready, 4, 1, 2, 3), dying: 4, now: 61, want: history(ep.Restarting, 4, gone, 2, 3, 61)},
		"a policy's number":   {old: history(ep.Ready, 2, 1), dying: 2, now: 2, policy: ep.Policy{MaxRestarts: 1}, want: history(ep.Escalated, 2, 1, 2)},
		"a policy's window":   {old: history(ep.Ready, 2, 1), dying: 2, now: 3, policy: ep.Policy{RestartWindowMs: 1000}, want: history(ep.Restarting, 2, gone, 3)},
		"a duplicate":         {old: history(ep.Ready, 1, 1), dying: 1, now: 2},
		"an old epoch":        {old: history(ep.Ready, 3), dying: 2, now: 2},
		"after escalation":    {old: history(ep.Escalated, 2, 1), dying: 2, now: 100},
		"a clock behind":      {old: history(ep.Ready, 2, 5), dying: 2, now: 4, code: ep.FailedPrecondition},
		"behind, a duplicate": {old: history(ep.Ready, 1, 5), dying: 1, now: 4, code: ep.FailedPrecondition},
	} {
		got, err := withRestart(*c.old, c.dying, time.Unix(c.now, 0), c.policy)
		if diff := cmp.Diff(c.want, got); diff != "" || ep.CodeOf(err) != c.code {
			t.Errorf("%s: %v\n%s", name, err, diff)
		}
	}
}

func TestDamagedStatusIsRefused(t *testing.T) {
	for text, sound := range map[string]bool{
		`{"state":"escalated","retiredAt":1,"restarts":[{"epoch":1,"at":1},{"epoch":2,"at":1}]}`: true,
		`{"state":"escalated","retiredAt":1.5}`:                                                  false,
		`{"state":"ready","retiredAt":1}`:                                                        false,
		`{"state":"ready","restarts":[{"epoch":1,"at":1},{"epoch":1,"at":2}]}`:                   false,
		`{"stream":"DM","seq":1}`:                                                                false,
	} {
		if _, err := parseStatus(store.Entry{Seq: 1, Data: []byte(text)}); (err == nil) != sound {
			t.Errorf("%s: %v", text, err)
		}
	}
}
