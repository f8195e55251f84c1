package rows

import (
	"encoding/json"
	"time"

	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/identity"
)

const (
	// maxSkew is how far ahead of the service's clock a row may have been stored.
	maxSkew = time.Minute
	// Unix times from firstMillis up are read as milliseconds. The value is in 1973 as milliseconds, and in the year 5138 as seconds.
	firstMillis = 100_000_000_000

	corruptHint = "correct the program that writes the entry"
)

// judge checks a row against n and returns its expiry. Refusals never quote the row's values, which may be sensitive.
func judge(n login.Need, row ledger.Row, now time.Time) (end time.Time, err error) {
	fields := identity.DecodeObject(row.Value)
	if fields == nil {
		return end, refuse(Corrupt, n.Ref, "is not a JSON object", corruptHint)
	}
	for _, c := range n.Where {
		if ok, err := c.Holds(fields); err != nil {
			return end, refuse(Corrupt, n.Ref, "has the wrong type in "+c.Claim.String(), corruptHint)
		} else if !ok {
			return end, refuse(Mismatch, n.Ref, "is refused: the rule requires that "+c.String(),
				"the login was revoked or replaced, or the entry belongs to another identity")
		}
	}
	if fields[stateField] == revoked {
		return end, refuse(Mismatch, n.Ref, "is revoked", "to admit this user again, store another state")
	}
	if n.Until == nil {
		return end, nil
	}
	v, _ := n.Until.Lookup(fields)
	switch end, ok := timeOf(v); {
	case !ok:
		return end, refuse(Corrupt, n.Ref, "has no time in "+n.Until.String(), "write Unix seconds, Unix milliseconds or RFC 3339")
	case row.Time.After(now.Add(maxSkew)):
		return end, refuse(FromFuture, n.Ref, "was stored at "+row.Time.UTC().Format(time.RFC3339)+", which is in the future",
			"a clock has jumped: correct it; if the server's was ahead, store the entry again")
	case end.Unix() <= now.Unix():
		return end, refuse(Expired, n.Ref, "expired at "+end.UTC().Format(time.RFC3339), "renew the entry, and check the clock of this machine")
	default:
		return end, nil
	}
}

func timeOf(v any) (time.Time, bool) {
	if text, ok := v.(string); ok {
		t, err := time.Parse(time.RFC3339, text)
		return t, err == nil
	}
	number, _ := v.(json.Number)
	n, err := number.Int64()
	if n < firstMillis {
		return time.Unix(n, 0), err == nil && n >= 0
	}
	return time.UnixMilli(n), err == nil && n < 1000*firstMillis // reject microseconds and finer units, which would never expire
}
