package interop

import (
	"errors"
	"fmt"
	"os"
	"testing"
	"time"
)

const (
	timedUsers  = 1000
	timedRounds = 3
	idleTarget  = 500 * time.Millisecond
)

var firstRunTargets = map[string]time.Duration{"directory": 10 * time.Second, "nsc store": 10 * time.Second, "configuration": 5 * time.Second}

// TestApplyTiming measures apply with many users in each target, and the time to write as many files for comparison.
func TestApplyTiming(t *testing.T) {
	if *timing == "" {
		t.Skip("only with -timing FILE")
	}
	built, policy := build(t), string(must(os.ReadFile("../examples/shop.yaml"))(t))+"users:\n  web:\n"
	for i := range timedUsers {
		policy += fmt.Sprintf("    - u%d\n", i)
	}
	text := fmt.Sprintf("## Apply\n\n`cotalctl apply` deploys `examples/shop.yaml` with %d listed users. The time covers the whole process, until a running\n"+
		"server has the policy, and is the median of %d runs. The baseline writes and syncs one small file for each user, in sequence.\n\n"+
		"| into | first run, s | times the baseline | run without changes, s | targets of the two runs |\n|---|---:|---:|---:|---|\n", timedUsers, timedRounds)
	for _, target := range targetNames {
		var floor, first, idle timed
		for range timedRounds {
			d := deploy(t, built, target, "APP")
			d.write(t, "policy.yaml", policy)
			floor.measure(func() { syncFiles(t, timedUsers) })
			first.measure(func() { equal(t, "credentials", len(d.apply(t)), timedUsers) })
			idle.measure(func() { equal(t, "credentials", len(d.apply(t)), 0) })
		}
		a, b := first.quantile(0.5), idle.quantile(0.5)
		text += fmt.Sprintf("| %s | %.2f | %.1f | %.2f | %s: **%s**; %s: **%s** |\n", target, a.Seconds(), a.Seconds()/floor.quantile(0.5).Seconds(),
			b.Seconds(), firstRunTargets[target], met(a < firstRunTargets[target]), idleTarget, met(b < idleTarget))
	}
	t.Log("\n" + text)
	check(t, replaceSection(*timing, text))
}

func (w *timed) measure(work func()) {
	start := time.Now()
	work()
	w.took = append(w.took, time.Since(start))
}

func syncFiles(t *testing.T, n int) {
	dir := t.TempDir()
	for range n {
		f := must(os.CreateTemp(dir, ""))(t)
		must(f.Write(make([]byte, 1024)))(t)
		check(t, errors.Join(f.Sync(), f.Close()))
	}
}
