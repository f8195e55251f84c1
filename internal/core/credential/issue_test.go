package credential

import (
	"errors"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
)

// TestIssueTime checks that the issue time is after the last revocation of all users and never in the future.
func TestIssueTime(t *testing.T) {
	const second = 1_800_000_000
	for _, tt := range []struct {
		name  string
		after int64
		tick  bool // the clock advances between readings
		want  int64
	}{
		{"nothing was revoked", 0, false, second},
		{"the second before", second - 1, false, second},
		{"the same second", second, true, second + 1},
		{"the same second, and a clock that stands", second, false, 0},
		{"an hour ahead", second + 3600, true, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			reads := 0
			env := Minter{Context: t.Context(), Now: func() time.Time {
				if reads++; reads > 1 && tt.tick {
					return time.Unix(second+1, 0)
				}
				return time.Unix(second, 999_000_000)
			}}
			got, err := env.IssueTime(tt.after)
			if (err == nil) != (tt.want != 0) || err == nil && got.Unix() != tt.want {
				t.Fatalf("got %d, %v, want %d", got.Unix(), err, tt.want)
			}
			if coded := new(exit.Error); err != nil && (!errors.As(err, &coded) || coded.Code != exit.CodeFindings) {
				t.Errorf("exit %d, want %d", coded.Code, exit.CodeFindings)
			}
		})
	}
}
