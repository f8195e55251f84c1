//go:build integration && long && linux

package life_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// step is one action of the operator, or one event. Any list of steps can run: a step that does not fit the situation does nothing.
type step struct{ kind, arg string }

// kind is a kind of step.
type kind struct {
	name   string
	weight int // how often it is drawn
	needs  need
	arg    func(*world, *rand.Rand) string // draws the argument, if the kind has one
	run    func(w *world, arg string) error
}

// need says which servers the operator starts before a step.
type need int

const (
	noServer need = iota
	oneServer
	allServers
)

// scenario is a sort of space, with the steps that it can take. Each file steps_*_test.go has a group of kinds.
type scenario struct {
	begin   func(*world) error
	kinds   []kind
	users   []string
	revoke  string   // the kind that locks one of the users out
	changes []string // kinds that change the account, but affect none of the users

	longestLifetime time.Duration // of any credential that the space can issue
}

var scenarios = map[string]*scenario{
	"policy": {
		(*world).beginPolicy, slices.Concat(policyKinds, revokeKinds, systemKinds, keyKinds, restoreKinds, staleKinds, eventKinds),
		allUsers, "revoke", []string{"edit", "probe"}, 120 * day,
	},
	"team": {
		(*world).beginTeam, slices.Concat(policyKinds, revokeKinds, systemKinds, keyKinds, restoreKinds, staleKinds, eventKinds, teamKinds),
		allUsers, "revoke", []string{"edit", "probe"}, 120 * day,
	},
	"plane": {
		(*world).beginPlane, slices.Concat(planeKinds, systemKinds, restoreKinds, eventKinds),
		principals, "retire", []string{"probe"}, 30 * day,
	},
}

func (s *scenario) kindNamed(name string) (kind, bool) {
	if i := slices.IndexFunc(s.kinds, func(k kind) bool { return k.name == name }); i >= 0 {
		return s.kinds[i], true
	}
	return kind{}, false
}

func oneOf(list ...string) func(*world, *rand.Rand) string {
	return func(_ *world, r *rand.Rand) string { return list[r.IntN(len(list))] }
}

// do runs a step and judges the result. It reports whether the run can go on, which it cannot after a failed command.
func (w *world) do(s step) bool {
	w.steps = append(w.steps, s)
	k, _ := w.scenario.kindNamed(s.kind)
	if w.team != nil {
		w.nextClone()
	}
	var err error
	if k.needs == allServers && !w.allRunning() || k.needs == oneServer && len(w.running()) == 0 {
		if err = w.startServers(); err == nil {
			err = w.supervisePlane()
		}
	}
	if err == nil {
		err = k.run(w, s.arg)
	}
	return w.conclude(err)
}

func (w *world) conclude(err error) bool {
	if err == nil {
		err = w.supervisePlane()
	}
	if err == nil {
		w.judge()
		return true
	}
	f := fault{"the test cannot go on", err.Error()}
	errors.As(err, &f)
	w.report(f)
	return false
}

func formatSteps(steps []step) string {
	var list []string
	for _, s := range steps {
		list = append(list, strings.TrimSpace(s.kind+" "+s.arg))
	}
	return strings.Join(list, "; ")
}

func (s *scenario) parseSteps(text string) (steps []step, err error) {
	for part := range strings.SplitSeq(text, ";") {
		name, arg, _ := strings.Cut(strings.TrimSpace(part), " ")
		if k, ok := s.kindNamed(name); !ok || (k.arg == nil) != (arg == "") {
			return nil, fmt.Errorf("%q is not a step", part)
		}
		steps = append(steps, step{name, arg})
	}
	return steps, nil
}
