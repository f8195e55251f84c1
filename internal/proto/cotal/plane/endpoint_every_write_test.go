//go:build integration && long

package plane_test

import (
	"fmt"
	"testing"
)

func TestLongRegistrationKilled(t *testing.T) {
	for _, servers := range []int{1, 3} {
		for _, change := range []bool{false, true} {
			t.Run(fmt.Sprintf("servers=%d/change=%t", servers, change), func(t *testing.T) {
				killRegistration(t, servers, change, func(writes []string) (all []int) {
					for n := range writes {
						all = append(all, n+1)
					}
					return all
				})
			})
		}
	}
}
