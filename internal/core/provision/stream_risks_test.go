package provision

import (
	"testing"
	"time"
)

// The login of --conf cannot ask which message is the first to stay.
func TestAgeLimitWithFixedLogin(t *testing.T) {
	p := &planner{space: &Space{FixedLogin: true}}
	var info streamInfo
	info.Now = time.Now()
	info.State.Messages = 5
	info.State.Oldest = info.Now.Add(-4 * time.Hour)
	info.State.Newest = info.Now.Add(-2 * time.Hour)
	for age, want := range map[time.Duration]Amount{
		time.Hour:     {N: 5},
		3 * time.Hour: {N: 5, Bound: true},
		5 * time.Hour: {},
	} {
		if got := p.olderThan(t.Context(), &info, age); got != want {
			t.Errorf("max_age %s: got %#v, want %#v", age, got, want)
		}
	}
}
