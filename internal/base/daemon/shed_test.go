package daemon

import (
	"net"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"
)

type shedConn struct {
	net.Conn
	closed bool
}

func (c *shedConn) Close() error { c.closed = true; return nil }

func TestShed(t *testing.T) {
	type states = []http.ConnState
	fresh, busy := states{http.StateNew}, states{http.StateNew, http.StateActive}
	for _, c := range []struct {
		name   string
		limit  int
		conns  []states
		closed []int
	}{
		{"half may wait", 4, []states{fresh, fresh}, nil},
		{"the oldest go", 4, []states{fresh, fresh, fresh, fresh}, []int{0, 1}},
		{"a request stays", 4, []states{busy, fresh, fresh, fresh}, []int{1}},
		{"idle after a request", 4, []states{append(busy, http.StateIdle), fresh, fresh}, []int{0}},
		{"a socket stays", 4, []states{append(busy, http.StateHijacked), fresh, fresh}, nil},
		{"a closed one frees its place", 4, []states{fresh, {http.StateNew, http.StateClosed}, fresh}, nil},
		{"a limit of one", 1, []states{fresh}, nil},
		{"a large limit", 10 * maxWaiting, slices.Repeat([]states{fresh}, maxWaiting+1), []int{0}},
	} {
		synctest.Test(t, func(t *testing.T) {
			shed, conns := Shed(c.limit), make([]shedConn, len(c.conns))
			for i, states := range c.conns {
				for _, state := range states {
					shed(&conns[i], state)
				}
			}
			synctest.Wait()
			var closed []int
			for i, conn := range conns {
				if conn.closed {
					closed = append(closed, i)
				}
			}
			if diff := cmp.Diff(c.closed, closed); diff != "" {
				t.Errorf("%s (-want +got):\n%s", c.name, diff)
			}
		})
	}
}
