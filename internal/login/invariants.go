package login

import (
	"runtime"
	"sync"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
)

const (
	mostJudges = 8       // limits the judges' memory on machines with many cores
	mostForms  = 1 << 14 // the cache of passed forms is cleared at this size
)

// judges checks compiled permission sets against the invariants, and caches the forms of the sets that passed. See docs/design/keys.md#required-entries.
type judges struct {
	once  sync.Once
	forms *grantee.Forms
	// Creating a judge costs as much as dozens of logins, so idle judges are kept. A sync.Pool would lose them at each garbage collection.
	idle chan *audit.Judge
	busy chan struct{}

	mu     sync.Mutex
	passed map[grantee.Class]bool
}

// violations returns the invariants that set violates. in and scope are the input and scope that it was compiled with.
func (r *Rules) violations(rule *Rule, in compile.Input, scope *compile.Scope, set *compile.PermissionSet) ([]audit.Finding, error) {
	js := &r.judges
	js.once.Do(func() {
		n := min(runtime.GOMAXPROCS(0), mostJudges)
		js.forms, js.idle, js.busy = grantee.NewForms(r.Contract), make(chan *audit.Judge, n), make(chan struct{}, n)
	})
	form := js.forms.Of(in, set)
	js.mu.Lock()
	passed := js.passed[form]
	js.mu.Unlock()
	if passed {
		return nil, nil
	}
	found, err := r.judge(rule, scope, set)
	if err == nil && len(found) == 0 {
		js.mu.Lock()
		defer js.mu.Unlock()
		if js.passed == nil || len(js.passed) >= mostForms {
			js.passed = map[grantee.Class]bool{}
		}
		js.passed[form] = true
	}
	return found, err
}

func (r *Rules) judge(rule *Rule, scope *compile.Scope, set *compile.PermissionSet) (found []audit.Finding, err error) {
	js := &r.judges
	js.busy <- struct{}{}
	defer func() { <-js.busy }()
	var judge *audit.Judge
	select {
	case judge = <-js.idle:
	default:
		if judge, err = r.NewJudge(); err != nil {
			return nil, err
		}
	}
	if found, err = judge.Compiled(scope, rule.Profile, set); err == nil { // drop a judge after an error, because it reports each error only once
		js.idle <- judge
	}
	return found, err
}

// NewJudge returns a judge that checks permission sets against the invariants of the rules' contract.
func (r *Rules) NewJudge() (*audit.Judge, error) {
	return audit.NewJudge(audit.Config{Contract: r.Contract, Topology: r.Topology.Name, Space: r.Space})
}
