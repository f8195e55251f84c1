package natstest

import "testing"

// Pools share nothing but the machine's ports, like test binaries. Without claims, two of so many would pick the same block.
func TestPoolsShareNoPort(t *testing.T) {
	pools, seen := make([]portPool, 50), map[int]bool{}
	for i := range pools {
		for _, port := range pools[i].take(t, 2) {
			if seen[port] {
				t.Errorf("port %d was handed out twice", port)
			}
			seen[port] = true
		}
	}
	for i := range pools {
		for _, claim := range pools[i].claims {
			claim.Close()
		}
	}
}
