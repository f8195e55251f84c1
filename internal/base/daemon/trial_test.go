package daemon

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestTrial(t *testing.T) {
	passes := func(context.Context) error { return nil }
	fails := func(context.Context) error { return errors.New("no leader") }
	hangs := func(ctx context.Context) error {
		<-ctx.Done()
		return ctx.Err()
	}
	type result struct {
		Ready  bool
		Waited time.Duration
		Tries  int64 // since the start
	}
	type probe struct {
		after  time.Duration // the end of the one before
		try    func(context.Context) error
		metric bool
		want   result
	}
	for name, probes := range map[string][]probe{
		"a result lasts a second": {
			{try: passes, want: result{true, 0, 1}},
			{after: trialPause - 1, try: fails, want: result{true, 0, 1}},
			{after: 1, try: fails, want: result{false, 0, 2}},
			{after: trialPause - 1, try: passes, want: result{false, 0, 2}},
			{after: 1, try: passes, want: result{true, 0, 3}},
		},
		"the first trial hangs": {
			{try: hangs, want: result{false, trialWait, 1}},
			{try: passes, want: result{false, trialWait, 1}},
			{after: trialLimit, try: passes, want: result{true, 0, 2}},
		},
		"a recent pass stands in, until the next trial has failed": {
			{try: passes, want: result{true, 0, 1}},
			{after: 10 * time.Second, try: hangs, want: result{true, trialWait, 2}},
			{after: trialLimit - trialWait - time.Second, try: passes, want: result{false, time.Second, 2}},
		},
		"an old pass does not stand in": {
			{try: passes, want: result{true, 0, 1}},
			{after: time.Hour, try: hangs, want: result{false, trialWait, 2}},
		},
		"a metric does not wait": {
			{try: hangs, metric: true, want: result{true, 0, 1}},
			{after: trialLimit + 1, try: passes, metric: true, want: result{false, 0, 1}},
			{after: trialPause, try: passes, want: result{true, 0, 2}},
			{after: time.Hour, try: hangs, metric: true, want: result{true, 0, 3}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var trial Trial
				var tries atomic.Int64
				for i, p := range probes {
					time.Sleep(p.after)
					ask := trial.Passes
					if p.metric {
						ask = trial.Passed
					}
					began := time.Now()
					ready := ask(func(ctx context.Context) error {
						tries.Add(1)
						return p.try(ctx)
					})
					synctest.Wait()
					diff := cmp.Diff(p.want, result{ready, time.Since(began), tries.Load()})
					if diff != "" {
						t.Errorf("probe %d (-want +got):\n%s", i+1, diff)
					}
				}
				time.Sleep(trialLimit) // a trial that outlasts this fails the test
			})
		})
	}
}

func TestProbesShareATrial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var trial Trial
		var tries, ready atomic.Int64
		slow := func(context.Context) error {
			tries.Add(1)
			time.Sleep(trialWait / 2)
			return nil
		}
		var probes sync.WaitGroup
		for range 100 {
			probes.Go(func() {
				if trial.Passes(slow) {
					ready.Add(1)
				}
			})
		}
		probes.Wait()
		diff := cmp.Diff([]int64{1, 100}, []int64{tries.Load(), ready.Load()})
		if diff != "" {
			t.Errorf("trials, and probes that succeed (-want +got):\n%s", diff)
		}
	})
}
