package keydir

import (
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/nats/layout"
)

// When the two sides of a split meet again, all servers keep the account JWT with the latest date. So the second after the last common JWT
// is reserved for the minority: all that is pushed there has this date, and a majority that misses servers skips it.

// provisionalID begins the jti of a JWT with the minority's date. Servers only compare one jti with another.
const provisionalID = "PROVISIONAL"

// UndoneHint begins the hint for a copy whose provisional JWT has lost against another copy's.
const UndoneHint = "what this copy changed on a minority of the servers is undone unless the other copy has taken it over, so the users that " +
	"it removed may log in again: to repeat those changes, "

// Date is the issue time of an account JWT.
type Date struct {
	time.Time
	provisional bool
}

// later returns now, but at least one second after last. A resolver keeps the JWT with the later iat, and treats two JWTs from the same
// second as equal, because jti does not cover limits or exports.
func later(now time.Time, last int64) time.Time {
	if now.Unix() > last {
		return now
	}
	return time.Unix(last+1, 0)
}

// After returns the date now, but at least one second after last.
func After(now time.Time, last int64) Date { return Date{Time: later(now, last)} }

// Provisional returns the minority's date, which is the second after last.
func Provisional(last int64) Date { return Date{Time: time.Unix(last+1, 0), provisional: true} }

// NextDate returns the iat for the next JWT of an account. own is its stored JWT, and serverJWTs are those on the servers that have answered.
func NextDate(attendance layout.Attendance, now time.Time, own string, serverJWTs []string) Date {
	var onServers, common int64
	for _, token := range serverJWTs {
		c := standardClaims(token)
		onServers = max(onServers, c.IssuedAt)
		if isProvisional(c) {
			c.IssuedAt--
		}
		common = max(common, c.IssuedAt)
	}
	last := max(onServers, standardClaims(own).IssuedAt)
	switch {
	case attendance == layout.FewServers && onServers > 0:
		return Provisional(common)
	case attendance == layout.FewServers:
		return Provisional(last)
	case attendance == layout.MostServers:
		return After(now, last+1)
	}
	return After(now, last)
}

// Misdated reports whether a JWT must be signed again before it goes to some servers, even if its claims stay. It may have been signed
// without them, or for the other side of a split.
func Misdated(attendance layout.Attendance, token string, serverJWTs []string) bool {
	c := standardClaims(token)
	var latest int64
	for _, held := range serverJWTs {
		latest = max(latest, standardClaims(held).IssuedAt)
	}
	isNew := !slices.Contains(serverJWTs, token)
	earliest := NextDate(attendance, time.Time{}, "", serverJWTs).Unix()
	switch {
	case latest == 0:
		return false
	case c.IssuedAt < latest:
		return true
	case attendance == layout.FewServers:
		return isNew && (c.IssuedAt != earliest || !isProvisional(c))
	case attendance == layout.MostServers && isNew && c.IssuedAt < earliest:
		return true
	}
	return isProvisional(c)
}

// IsProvisional reports whether a JWT has the minority's date, which may be earlier than its predecessor's.
func IsProvisional(token string) bool { return isProvisional(standardClaims(token)) }

func isProvisional(c jwt.ClaimsData) bool { return strings.HasPrefix(c.ID, provisionalID) }

// standardClaims decodes iat, jti and sub without checking the signature. They are empty if the token cannot be decoded.
func standardClaims(token string) (c jwt.ClaimsData) {
	if Payload(token, &c) != nil {
		return jwt.ClaimsData{}
	}
	return c
}

// SetAttendance tells a directory how many servers its run has reached.
func SetAttendance(d *Dir, attendance layout.Attendance) { d.attendance.Store(int32(attendance)) }

// nextDate is [NextDate] for the directory's run.
func (d *Dir) nextDate(now time.Time, own string, serverJWTs []string) Date {
	return NextDate(layout.Attendance(d.attendance.Load()), now, own, serverJWTs)
}

// NeedsDate is [Misdated] for a directory's run.
func NeedsDate(d *Dir, token string, serverJWTs []string) bool {
	if allHaveIt := !slices.ContainsFunc(serverJWTs, func(held string) bool { return held != token }); allHaveIt && !IsProvisional(token) {
		return false
	}
	signed := slices.DeleteFunc(d.Signed(standardClaims(token).Subject, serverJWTs), BlocksConnections)
	return Misdated(layout.Attendance(d.attendance.Load()), token, signed)
}
