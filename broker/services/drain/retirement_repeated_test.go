//go:build integration && long

package drain_test

import (
	"fmt"
	"testing"
)

func TestLongRetirementUnderLoad(t *testing.T) {
	for _, servers := range []int{1, 3} {
		t.Run(fmt.Sprint(servers, " servers"), func(t *testing.T) { retireUnderLoad(t, servers, 1000) })
	}
}
