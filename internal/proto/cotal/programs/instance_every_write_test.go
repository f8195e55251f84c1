//go:build integration && long && unix

package programs

import (
	"fmt"
	"testing"
)

func TestLongKilledBeforeEachWrite(t *testing.T) {
	for _, servers := range []int{1, 3} {
		t.Run(fmt.Sprint(servers), func(t *testing.T) { killBefore(t, servers, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, writesToEscalation+1) })
	}
}
