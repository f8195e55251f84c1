package minted_test

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/minted"
)

// allocated returns the number and the bytes of the allocations of a function. No other test may run beside it.
func allocated(f func()) [2]float64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return [2]float64{float64(after.Mallocs - before.Mallocs), float64(after.TotalAlloc - before.TotalAlloc)}
}

// TestSameIsLinear compares 10,000 records with a quarter of them. The index may cost four times as much, and a question must cost the same,
// so that asking for every record is linear. A loop that allocates nothing is not noticed.
func TestSameIsLinear(t *testing.T) {
	const questions = 20
	for name, shape := range map[string]func(n int) cred{
		"one set of tags": func(n int) cred { return cred{tags: fmt.Sprint("user:", n)} },
		"changing tags": func(n int) cred {
			p := person{"org": "x", "team": "red", "user": fmt.Sprint(n / 4)}
			tags := [][]string{{"user"}, {"org", "user"}, {"team", "user"}, {"org", "team", "user"}}[n%4]
			return cred{tags: p.pairs(tags), values: p.pairs(params), version: fmt.Sprint(n % 4), name: p.name()}
		},
		// Listed users of a profile without parameters all have equal tags. They have values here, so that comparing two of them allocates.
		"users of a policy with equal tags": func(n int) cred {
			return cred{tags: "org:x", values: fmt.Sprint("org:x user:", n), name: fmt.Sprint("web.x.", n)}
		},
		"listed users": func(n int) cred { return cred{tags: fmt.Sprint("user:", n), name: fmt.Sprint("web.", n)} },
	} {
		t.Run(name, func(t *testing.T) {
			cost := func(size int) (index, question [2]float64) {
				var records []keydir.Issued
				for n := range size {
					records = append(records, shape(n).record(fmt.Sprint(n)))
				}
				var users *minted.Users
				ask := func(some []keydir.Issued) {
					for _, i := range some {
						if !users.Replaced(i) {
							t.Fatalf("%+v is not found", i)
						}
					}
				}
				index = allocated(func() {
					users = minted.HoldersOf(shop, records)
					ask(records[:questions]) // the first questions fill the index
				})
				return index, allocated(func() { ask(records[size-questions:]) })
			}
			smallIndex, smallQuestion := cost(2500)
			index, question := cost(10000)
			for i, unit := range []string{"allocations", "bytes"} {
				growth := fmt.Sprintf("%s grow %.2f times for the index, and %.2f times for a question", unit, index[i]/smallIndex[i],
					question[i]/smallQuestion[i])
				t.Log(growth)
				if index[i] > 6*smallIndex[i] || question[i] > 2*smallQuestion[i] {
					t.Errorf("%s; want at most 6 and 2", growth)
				}
			}
		})
	}
}

// TestOneUserIsLinear asks about all credentials of a user who has all records. The sizes are small, because a quadratic answer would
// fill the memory.
func TestOneUserIsLinear(t *testing.T) {
	for name, ask := range map[string]func(*minted.Users, []keydir.Issued) int{
		"Same": func(users *minted.Users, all []keydir.Issued) int {
			same, _ := users.Same(all...)
			return len(same)
		},
		"Replaced": func(users *minted.Users, all []keydir.Issued) int { return len(slice.Filter(all, users.Replaced)) },
	} {
		t.Run(name, func(t *testing.T) {
			cost := func(size int) [2]float64 {
				var all []keydir.Issued
				for n := range size {
					all = append(all, cred{tags: fmt.Sprint("user:ann credential:", n), values: "user:ann"}.record(fmt.Sprint(n)))
				}
				return allocated(func() {
					if found := ask(minted.UsersOf(shop, all), all); found != size {
						t.Errorf("found %d credentials, want %d", found, size)
					}
				})
			}
			small := cost(125)
			large := cost(500)
			for i, unit := range []string{"allocations", "bytes"} {
				if large[i] > 6*small[i] {
					t.Errorf("%s grow %.2f times for four times the credentials; want at most 6", unit, large[i]/small[i])
				}
			}
		})
	}
}
