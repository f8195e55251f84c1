package registration

import (
	"errors"
	"strconv"
	"testing"

	"github.com/cotalctl/cotalctl/broker/cotal"
)

func TestBarriersThatHoldEachOtherUp(t *testing.T) {
	for _, tt := range []struct {
		name     string
		failures []int // of each barrier, before it succeeds
		with     error
		want     error
	}{
		{"one waited for the other's revocation", []int{1, 0}, cotal.ErrUnfinished, nil},
		{"it fails by itself too", []int{2, 0}, cotal.ErrUnfinished, cotal.ErrUnfinished},
		{"the evictor is away", []int{1, 1}, cotal.ErrUnfinished, cotal.ErrUnfinished},
		{"a refusal", []int{1, 0}, cotal.ErrRetired, cotal.ErrRetired},
	} {
		var barriers []barrier
		for n, left := range tt.failures {
			var epoch uint64
			barriers = append(barriers, barrier{
				id:   strconv.Itoa(n),
				read: func() (uint64, cotal.GateStatus, error) { return epoch, cotal.GateStatus{State: open}, nil },
				run: func(cotal.Op) (uint64, error) {
					if left--; left >= 0 {
						return 0, tt.with
					}
					epoch++
					return epoch, nil
				},
			})
		}
		if epoch, err := advance(barriers, 1); !errors.Is(err, tt.want) || err == nil && epoch != 1 {
			t.Errorf("%s: got epoch %d and %v, want %v", tt.name, epoch, err, tt.want)
		}
	}
}
