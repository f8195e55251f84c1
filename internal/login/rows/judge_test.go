package rows

import (
	"errors"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/identity"
)

var isActive = []login.Condition{{Claim: login.Path{"state"}, Kind: contract.CondIn, Values: []any{"active"}}}

func reasonOf(_ time.Time, err error) string {
	if refusal, ok := errors.AsType[*identity.Refusal](err); ok {
		return refusal.Reason
	}
	return ""
}

func TestValuesAndClockJumps(t *testing.T) {
	const good = `{"state":"active","exp":1800003600}`
	stored := time.Unix(1800000000, 0)
	for _, tt := range []struct {
		value string
		jump  time.Duration
		want  string
	}{
		{good, 0, ""},
		{good, time.Hour - time.Millisecond, ""},
		{good, time.Hour, Expired},
		{good, -time.Minute, ""},
		{good, -2 * time.Minute, FromFuture},
		{`{"state":"revoked","exp":1800003600}`, -time.Hour, Mismatch},
		{`{"state":"active","exp":1800003600000}`, 0, ""},
		{`{"state":"active","exp":1800003600900}`, time.Hour, Expired},
		{`{"state":"active","exp":"2027-01-15T09:00:00Z"}`, 0, ""},
		{`{"state":"active","exp":0}`, 0, Expired},
		{`{"state":"active","exp":1800003600000000}`, 0, Corrupt},
		{`{"state":"active","exp":1e30}`, 0, Corrupt},
		{`{"state":"active","exp":null}`, 0, Corrupt},
		{`{"state":"active"}`, 0, Corrupt},
		{`{"state":["active"],"exp":1800003600}`, 0, Corrupt},
		{`{"State":"active","exp":1800003600}`, 0, Mismatch},
		{`{"stream":"DM","seq":1}`, 0, Mismatch},
		{good + "}", 0, Corrupt},
		{"null", 0, Corrupt},
		{"", 0, Corrupt},
	} {
		end, err := judge(login.Need{Where: isActive, Until: login.Path{"exp"}}, ledger.Row{Value: []byte(tt.value), Time: stored},
			stored.Add(tt.jump))
		if reasonOf(end, err) != tt.want || err == nil && !end.Equal(stored.Add(time.Hour)) {
			t.Errorf("%s after %s: got %s, %v, want %q", tt.value, tt.jump, end, err, tt.want)
		}
	}
}
