//go:build integration

package plane

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"hash/fnv"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/cotal/exchange"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire"
)

// sample is a valid call of a route.
type sample struct {
	route, name string
	// prepare makes the state that the call needs, under new names. result describes the answer and the effect without those names.
	prepare func(*faultRig) (call func() error, result func() any)
}

// request is what a sample sends, and how it reads the answer.
type request[In, Out any] struct {
	as     *api.Client       // the operator if nil
	proof  exchange.Identity // in place of a client
	in     In
	result func(Out) any // the answer itself if nil
}

func sampleOf[In, Out any](route api.Route[In, Out], name string, prepare func(*faultRig, *request[In, Out])) sample {
	return sample{string(route), name, func(r *faultRig) (func() error, func() any) {
		q := request[In, Out]{result: func(out Out) any { return out }}
		prepare(r, &q)
		var out Out
		call := func() (err error) {
			if q.proof != nil {
				return exchange.Client{URL: r.URL()}.Call(r.t.Context(), q.proof, string(route), q.in, &out)
			}
			out, err = route.Call(r.t.Context(), cmp.Or(q.as, r.admin), q.in)
			return err
		}
		return call, func() any { return q.result(out) }
	}}
}

// faultRig is a plane behind a faultyRelay. It has no sweeps, so each request belongs to a call.
type faultRig struct {
	*rig
	relay *faultyRelay
	names int
}

func newFaultRig(t *testing.T) *faultRig {
	r := &faultRig{rig: newRig(t, "split")}
	r.relay = startFaultyRelay(t, r.broker.ClientURL())
	config := r.config
	config.Space.Server = r.relay.url
	config.Recheck = time.Hour
	config.Log = slog.New(slog.DiscardHandler)
	config.Commands = wire.Registry{"com.acme.ci": {"stop": {Class: "ephemeral", Rails: []string{"one"}, Targets: []string{"self", "owner"}}}}
	natstest.OK(t, r.stop())
	r.start(config)
	r.end(nil)
	r.work.Wait()
	r.life = context.Background()
	return r
}

// try prepares a sample, and calls it with its n-th request failing. It returns the subjects of the requests.
func (r *faultRig) try(s sample, n int, with fault) (requests []string, result any, err error) {
	call, describe := s.prepare(r)
	life, interrupt := context.WithCancel(context.Background())
	defer interrupt()
	r.life = life
	r.relay.arm(n, with, interrupt)
	err = call()
	requests = r.relay.arm(0, "", nil)
	r.life = context.Background()
	if err == nil {
		return requests, describe(), nil
	}
	natstest.OK(r.t, errors.Join(r.plane.Resume(r.t.Context()), r.registrar.Resume(r.t.Context()))) // as the sweeps would
	return requests, nil, err
}

// check fails the requests of a sample one by one.
func (r *faultRig) check(t *testing.T, s sample) {
	r.try(s, 0, "") // the first call may fill a cache
	requests, right, err := r.try(s, 0, "")
	if err != nil {
		t.Fatalf("without a fault: %v", err)
	}
	t.Logf("%d requests, and the result %+v", len(requests), right)
	for _, with := range []fault{noResponders, storeError, interrupted} {
		r.run(string(with), func(t *testing.T) {
			for _, n := range positions(s.name+string(with), len(requests)) {
				sent, got, err := r.try(s, n, with)
				what := fmt.Sprintf("request %d of %d, %s", n, len(requests), sent[min(n-1, len(sent)):min(n, len(sent))])
				if err != nil && failureOf(err).Status() < http.StatusInternalServerError {
					t.Errorf("%s: the plane gives a verdict: %v", what, err)
				}
				diff := gocmp.Diff(right, got)
				if err == nil && diff != "" {
					t.Errorf("%s: the call succeeds with another result (-want +got):\n%s", what, diff)
				}
			}
		})
	}
}

// run runs a subtest, which the rig's failures then end.
func (r *faultRig) run(name string, test func(*testing.T)) {
	parent := r.t
	parent.Run(name, func(t *testing.T) {
		r.t = t
		test(t)
	})
	r.t = parent
}

// positions returns the requests to fail, counted from 1: all in the long tier, and otherwise some drawn ones.
func positions(name string, requests int) []int {
	const drawn = 1
	stream := fnv.New64()
	stream.Write([]byte(name))
	all := rand.New(rand.NewPCG(tier.Seed(), stream.Sum64())).Perm(requests)
	if !tier.Long {
		all = all[:min(drawn, requests)]
	}
	for i := range all {
		all[i]++
	}
	slices.Sort(all)
	return all
}

// TestFailedRequestIsNoVerdict wants the answer and the effect of an undisturbed call, or else a status from 500. Any other status would
// make a client give up something that is valid.
func TestFailedRequestIsNoVerdict(t *testing.T) {
	t.Parallel()
	perPlane := 12
	if tier.Long { // hundreds of trials leave as many principals behind
		perPlane = 1
	}
	for group := range slices.Chunk(samples, perPlane) {
		t.Run("from "+group[0].name, func(t *testing.T) {
			r := newFaultRig(t)
			for _, s := range group {
				r.run(s.name, func(t *testing.T) { r.check(t, s) })
			}
		})
	}
}

// unsampled has the reason for each route that has no sample.
var unsampled = map[string]string{}

func TestEachRouteHasASample(t *testing.T) {
	routes := declaredRoutes(t)
	for _, s := range samples {
		if !slices.Contains(routes, s.route) {
			t.Errorf("the declaration of %s is not found", s.route)
		}
	}
	for _, route := range routes {
		sampled := slices.ContainsFunc(samples, func(s sample) bool { return s.route == route })
		if sampled == (unsampled[route] != "") {
			t.Errorf("%s needs either a sample, or a reason in unsampled", route)
		}
	}
}

// declaredRoutes returns the values of the constants of the type [api.Route].
func declaredRoutes(t *testing.T) (routes []string) {
	set := token.NewFileSet()
	var files []*ast.File
	for _, name := range natstest.Must(filepath.Glob("api/*.go"))(t) {
		file := natstest.Must(parser.ParseFile(set, name, nil, 0))(t)
		if !strings.HasSuffix(name, "_test.go") {
			files = append(files, file)
		}
	}
	config := types.Config{IgnoreFuncBodies: true, Error: func(error) {}}
	checked, _ := config.Check("api", set, files, nil) // the imports are missing, and no path needs them
	for _, file := range files {
		for node := range ast.Preorder(file) {
			spec, _ := node.(*ast.ValueSpec)
			if spec == nil {
				continue
			}
			generic, _ := spec.Type.(*ast.IndexListExpr)
			if generic == nil || types.ExprString(generic.X) != "Route" {
				continue
			}
			for _, value := range spec.Values {
				path := natstest.Must(types.Eval(set, checked, token.NoPos, types.ExprString(value)))(t)
				routes = append(routes, constant.StringVal(path.Value))
			}
		}
	}
	return routes
}
