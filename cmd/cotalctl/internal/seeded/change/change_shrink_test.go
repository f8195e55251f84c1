//go:build integration

package change

import (
	"bytes"
	"maps"
	"slices"
	"strings"
	"testing"
)

// This file shrinks a failing history: it deletes steps and parts of policies for as long as the same kind of failure remains.

type changeShrinker struct {
	t      testing.TB
	target string
	best   changeFailure
}

func changeShrink(t testing.TB, target string, f changeFailure) changeFailure {
	s := &changeShrinker{t, target, f}
	for {
		before := changeJSON(s.best.steps)
		s.dropSteps()
		s.dropParts(-1)
		for i := range s.best.steps {
			s.dropRetries(i)
		}
		if !bytes.Equal(before, changeJSON(s.best.steps)) {
			continue
		}
		for i := range s.best.steps {
			s.dropParts(i)
		}
		if bytes.Equal(before, changeJSON(s.best.steps)) {
			return s.best
		}
	}
}

// try plays a history, and keeps it if it fails in the same way.
func (s *changeShrinker) try(steps []changeStep) bool {
	if bytes.Equal(changeJSON(steps), changeJSON(s.best.steps)) {
		return false
	}
	same := func(f changeFailure) bool { return f.kind == s.best.kind }
	f, ok := changeFind(changePlay(s.t, s.target, map[string]int{}, func(w *changeWorld) {
		w.skipPlan = !strings.HasPrefix(s.best.kind, "--plan")
		for i := 0; i < len(steps) && !slices.ContainsFunc(w.failures, same); i++ {
			w.do(steps[i])
		}
	}), same)
	if ok {
		s.best = f
	}
	return ok
}

// dropSteps deletes ever shorter runs of steps. The last step stays, because it is the one that fails.
func (s *changeShrinker) dropSteps() {
	for size := len(s.best.steps) / 2; size > 0; size /= 2 {
		for i := 0; i+size < len(s.best.steps); {
			if !s.try(slices.Delete(slices.Clone(s.best.steps), i, i+size)) {
				i += size
			}
		}
	}
}

func (s *changeShrinker) dropRetries(step int) {
	for i := 0; step < len(s.best.steps) && s.best.steps[step].Apply != nil && i < len(s.best.steps[step].Apply.Retries); {
		steps := changeCopy(s.best.steps)
		if steps[step].Apply.Retries = slices.Delete(steps[step].Apply.Retries, i, i+1); !s.try(steps) {
			i++
		}
	}
}

// dropParts deletes each part from the policy of one step, or from all policies at once if step is -1.
func (s *changeShrinker) dropParts(step int) {
	without := func(drop func(part string) bool) []changeStep {
		steps := changeCopy(s.best.steps)
		for i, one := range steps {
			if one.Apply != nil && (step < 0 || step == i) {
				one.Apply.Policy.drop(drop)
			}
		}
		return steps
	}
	var parts []string
	without(func(part string) bool {
		if !slices.Contains(parts, part) {
			parts = append(parts, part)
		}
		return false
	})
	for _, part := range parts {
		s.try(without(func(other string) bool { return other == part }))
	}
}

// drop names each part of the policy, large parts first, and deletes those for which it gets true.
func (p *changePolicy) drop(unwanted func(part string) bool) {
	p.Profiles = slices.DeleteFunc(p.Profiles, func(f changeProfile) bool { return unwanted("profile " + f.Name) })
	p.Stores = slices.DeleteFunc(p.Stores, func(s changeStore) bool { return unwanted("store " + s.Name) })
	if unwanted("accounts") {
		p.Accounts = nil
	}
	dropKeys := func(m map[string]string, prefix string) {
		for _, key := range slices.Sorted(maps.Keys(m)) {
			if unwanted(prefix + key) {
				delete(m, key)
			}
		}
	}
	for _, s := range p.Stores {
		dropKeys(s.Settings, "setting "+s.Name+" ")
	}
	for i := range p.Profiles {
		f := &p.Profiles[i]
		dropKeys(f.Params, "parameter "+f.Name+" ")
		f.Lines = slices.DeleteFunc(f.Lines, func(l changeLine) bool { return unwanted("line " + f.Name + " " + l.Op + " " + l.yaml()) })
		for _, name := range slices.Sorted(maps.Keys(f.Users)) {
			if unwanted("user " + f.Name + " " + name) {
				delete(f.Users, name)
			}
		}
		if unwanted("inbox " + f.Name) {
			f.Inbox = ""
		}
		if unwanted("account " + f.Name) {
			f.Account = ""
		}
	}
	p.tidy()
}
