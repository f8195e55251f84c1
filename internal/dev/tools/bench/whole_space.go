package main

import (
	"bytes"
	"fmt"
	"maps"
	"runtime"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// wholeCase describes a whole space: every profile once, each per-endpoint profile once per endpoint, and one large holder with a
// capability for every endpoint.
type wholeCase struct {
	Endpoints int
	Per       string         // the parameter that marks a per-endpoint profile
	Name      string         // name of endpoint number {e}
	Serve     map[string]any // parameters for the per-endpoint profiles that declare them
	Holder    map[string]any // further parameters of the measured profile
}

// wholeRounds is the minimum number of recorded rounds.
const wholeRounds = 3

// wholeFigures are the samples of n endpoints and of twice as many.
type wholeFigures struct {
	endpoints                int
	holder, holder2          sample
	space, space2            sample
	holderEntries, entries   int // entries of the holder and of the whole space, at the larger size
	holderEntries1, entries1 int // the same counts at the smaller size
	sets                     int // compiled at the larger size
}

// spread expands the repeats in a JSON value. An object with "repeat", "as" and "of" becomes a list of "repeat" copies of "of" (0 means n),
// in which "{as}" counts from 1. The list under a key "x+" is appended to the list under "x".
func spread(v any, n int, names map[string]int) any {
	switch v := v.(type) {
	case string:
		for name, i := range names {
			v = strings.ReplaceAll(v, "{"+name+"}", fmt.Sprint(i))
		}
		return v
	case []any:
		out := make([]any, len(v))
		for i := range v {
			out[i] = spread(v[i], n, names)
		}
		return out
	case map[string]any:
		if of, ok := v["of"]; ok {
			return copies(v, of, n, names)
		}
		out := map[string]any{}
		for _, k := range sorted.Keys(v) {
			name, more := strings.CutSuffix(k, "+")
			e := spread(v[k], n, names)
			if have, ok := out[name].([]any); ok && more {
				e = append(have, e.([]any)...)
			}
			out[name] = e
		}
		return out
	}
	return v
}

func copies(v map[string]any, of any, n int, names map[string]int) []any {
	count, _ := v["repeat"].(float64)
	if count == 0 {
		count = float64(n)
	}
	as, _ := v["as"].(string)
	out := make([]any, int(count))
	for i := range out {
		inner := map[string]int{as: i + 1}
		maps.Copy(inner, names)
		out[i] = spread(of, n, inner)
	}
	return out
}

// job is one set to compile.
type job struct {
	profile *contract.Profile
	input   compile.Input
}

// jobs are the sets of a whole space with n endpoints.
func (s *subject) jobs(n int) []job {
	var out []job
	for _, p := range sorted.Values(s.contract.Profiles) {
		if p == s.profile {
			out = append(out, job{p, s.holder(n)})
			continue
		}
		declared := map[string]bool{}
		for _, param := range p.Params {
			declared[param.Name] = true
		}
		full := compile.Samples(s.contract, p, s.space, 0)[0].Input
		count := 1
		if declared[s.whole.Per] {
			count = n
		}
		for e := range count {
			values := maps.Clone(full.Values)
			if declared[s.whole.Per] {
				values[s.whole.Per] = spread(s.whole.Name, n, map[string]int{"e": e + 1})
				for k, v := range s.whole.Serve {
					if declared[k] {
						values[k] = spread(v, n, nil)
					}
				}
			}
			out = append(out, job{p, compile.Input{Values: values}})
		}
	}
	return out
}

// holder is the measured profile with a capability for each of n endpoints.
func (s *subject) holder(n int) compile.Input {
	values := maps.Clone(s.params)
	for k, v := range s.whole.Holder {
		values[k] = spread(v, n, nil)
	}
	return compile.Input{Values: values}
}

// compileAll compiles jobs in every account of each profile and counts the entries of the sets.
func (s *subject) compileAll(jobs []job) (sets, entries int, err error) {
	for _, j := range jobs {
		scope, err := compile.NewScope(s.contract, s.topology, j.profile, j.input)
		if err != nil {
			return 0, 0, fmt.Errorf("profile %s: %w", j.profile.Name, err)
		}
		for _, account := range compile.Accounts(s.contract, s.topology, j.profile) {
			set, err := compile.Compile(scope, account)
			if err != nil {
				return 0, 0, fmt.Errorf("profile %s: %w", j.profile.Name, err)
			}
			sets++
			entries += len(set.Pub.Allow) + len(set.Pub.Deny) + len(set.Sub.Allow) + len(set.Sub.Deny)
		}
	}
	return sets, entries, nil
}

// measureWhole compiles the largest profile and the whole space at the case's size and at half of it, in alternation
// for d.
func measureWhole(s *subject, d time.Duration) (f wholeFigures, err error) {
	f.endpoints = s.whole.Endpoints
	half := f.endpoints / 2
	lists := [][]job{{{s.profile, s.holder(half)}}, {{s.profile, s.holder(f.endpoints)}}, s.jobs(half), s.jobs(f.endpoints)}
	names := []string{"one user, %d endpoints", "one user, %d endpoints", "the whole space, %d endpoints", "the whole space, %d endpoints"}
	entries := make([]int, len(lists))
	ways := make([]way, len(lists))
	for i, jobs := range lists {
		if f.sets, entries[i], err = s.compileAll(jobs); err != nil {
			return f, err
		}
		n := half
		if i%2 == 1 {
			n = f.endpoints
		}
		// Collect first, so that no size pays for the garbage of the previous one.
		ways[i] = way{name: fmt.Sprintf(names[i], n), before: func() error { runtime.GC(); return nil },
			op: func() error { _, _, err := s.compileAll(jobs); return err }}
	}
	samples, err := alternate(ways, 1, 1, func(round int, elapsed time.Duration) bool { return round < wholeRounds || elapsed < d })
	if err != nil {
		return f, err
	}
	for i := range samples {
		if samples[i].allocs, err = ways[i].countAllocs(1); err != nil {
			return f, err
		}
	}
	f.holder, f.holder2, f.space, f.space2 = samples[0], samples[1], samples[2], samples[3]
	f.holderEntries1, f.holderEntries, f.entries1, f.entries = entries[0], entries[1], entries[2], entries[3]
	return f, nil
}

func (f figures) wholeTable(b *bytes.Buffer) {
	w := f.whole
	fmt.Fprintf(b, "## Compile of a whole space\n\n\"One user\" has the measured profile and may call 12 commands of every endpoint, each on two rails and with two targets.\n"+
		"\"The whole space\" adds every other profile, and repeats the endpoint profiles for each endpoint. That makes %d permission sets\n"+
		"for %d endpoints.\n\n"+
		"| what | ms | 10th to 90th percentile, ms | entries | allocations | allocations per entry |\n|---|---:|---|---:|---:|---:|\n", w.sets, w.endpoints)
	for _, r := range []struct {
		sample
		entries int
	}{{w.holder, w.holderEntries1}, {w.holder2, w.holderEntries}, {w.space, w.entries1}, {w.space2, w.entries}} {
		fmt.Fprintf(b, "| %s | %s | %s to %s | %d | %.0f | %.0f |\n", r.name, millis(r.median()), millis(r.quantile(0.1)), millis(r.quantile(0.9)), r.entries, r.allocs, r.allocs/float64(r.entries))
	}
	holder, space := ratio(w.holder2, w.holder), ratio(w.space2, w.space)
	fmt.Fprintf(b, "\nTarget: twice as many endpoints take at most %.1f times as long. Got %.2f for one user: **%s**; %.2f for the space: **%s**.\n\n",
		linearTarget, holder, verdict(holder <= linearTarget), space, verdict(space <= linearTarget))
}
