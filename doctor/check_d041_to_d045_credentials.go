package doctor

import (
	"cmp"
	"fmt"
	"time"

	"github.com/cotalctl/cotalctl/internal/nats/expiry"
)

// perFile returns a check's result for each credential file. judge returns "" as got if the check does not apply. An invalid file, or one
// signed by a foreign key, is reported once, by D044.
func (j *judging) perFile(want string, judge func(c Credential, now time.Time) (got string, status Status, hint string)) []Result {
	var out []Result
	for _, c := range j.expect.Credentials {
		r := Result{Object: "file " + c.File, Want: want}
		if r.Got, r.Status, r.Hint = judge(c, j.snap.Taken); r.Got != "" {
			out = append(out, r)
		}
	}
	return out
}

func (j *judging) hintRemint() string {
	return cmp.Or(j.expect.Remedies.Renew, "mint it again, or remove the file if it is unused; system credentials are renewed by cotalctl rotate system")
}

// judgeExpiry (D041) fails in the last quarter of a credential's lifetime. It should have been renewed by then, and there is still time to find out
// why it was not.
func judgeExpiry(j *judging) []Result {
	return j.perFile("valid for more than a quarter of its life", func(c Credential, now time.Time) (string, Status, string) {
		if c.Unread != "" || c.Expires == 0 {
			return "", Skip, ""
		}
		item := expiry.Of(expiry.Credential, c.File, c.IssuedAt, c.Expires)[0]
		end := item.Until
		switch item.State(now) {
		case expiry.Expired:
			return "expired at " + end.Format(time.RFC3339), Fail, j.hintRemint()
		case expiry.Overdue:
			left := end.Sub(now).Round(time.Second)
			return fmt.Sprintf("expires at %s, in %s; its lifetime is %s", end.Format(time.RFC3339), left, end.Sub(item.From)), Fail, j.hintRemint()
		}
		return "until " + end.Format(time.RFC3339), Pass, ""
	})
}

func judgeBounds(j *judging) []Result {
	return j.perFile("an expiry", func(c Credential, _ time.Time) (string, Status, string) {
		switch {
		case c.Unread != "":
			return "", Skip, ""
		case c.Expires == 0:
			return "never expires", Fail, "mint it again: a copy of this file would stay valid forever"
		}
		return "it has an expiry", Pass, ""
	})
}

func judgeIssueTime(j *judging) []Result {
	return j.perFile("issued in the past", func(c Credential, now time.Time) (string, Status, string) {
		if c.Unread != "" {
			return "", Skip, ""
		}
		// The iat claim has a resolution of one second.
		if at := time.Unix(c.IssuedAt, 0).UTC(); at.After(now.Add(time.Second)) {
			return "issued at " + at.Format(time.RFC3339) + ", which is in the future", Fail,
				"revoking all users now would not cover it: correct the clock and mint it again"
		}
		return "issued in the past", Pass, ""
	})
}

func judgeIssuer(j *judging) []Result {
	return j.perFile("signed by a key that its account names", func(c Credential, _ time.Time) (string, Status, string) {
		switch {
		case c.Unread != "":
			return c.Unread, Fail, "mint it again, or remove the file"
		case c.Foreign != "":
			return c.Foreign, Fail, "it was signed before a rotation, or for another broker: mint it again"
		case c.Unknown:
			return "", Skip, ""
		}
		return "signed by " + c.Issuer, Pass, ""
	})
}

func judgeRevoked(j *judging) []Result {
	return j.perFile("not revoked", func(c Credential, _ time.Time) (string, Status, string) {
		switch {
		case c.Unread != "" || c.Unknown || c.Foreign != "":
			return "", Skip, ""
		case c.Revoked:
			return "it is revoked in its account", Fail, "mint it again if its user should still connect; otherwise remove the file"
		}
		return "not revoked", Pass, ""
	})
}
