package doctor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/nats/expiry"
)

// judgeUsers (D048) fails for a profile with listed users whose newest credential has expired, or of whom a revocation of all users has left
// none. An overdue renewal is advice, and so is a revocation by name, which is meant to last.
func judgeUsers(j *judging) (rows []Result) {
	reached := func(state expiry.State) func(ListedUser) bool {
		return func(u ListedUser) bool {
			item := expiry.Item{Kind: expiry.Credential, From: time.Unix(u.IssuedAt, 0), Until: time.Unix(u.Expires, 0)}
			return !u.Revoked && item.State(j.snap.Taken) >= state
		}
	}
	sweeps := j.revocationsOfAll()
	listed := slice.Map(j.expect.Users, func(u ListedUser) ListedUser {
		u.Revoked = u.Revoked || sweeps[u.Profile] > 0 && u.IssuedAt <= sweeps[u.Profile] // the records may not show it yet
		return u
	})
	byProfile := slice.Group(listed, func(u ListedUser) string { return u.Profile })
	swept := func(users []ListedUser) bool {
		return !slices.ContainsFunc(users, func(u ListedUser) bool { return !u.Revoked || u.IssuedAt > sweeps[u.Profile] })
	}
	readmit := "leave out those who are meant to stay revoked, and remove them from the policy; then run " + j.provisioner() + " --renew " +
		toRenew(slices.Concat(slice.Filter(sorted.Values(byProfile), swept)...)) + ", and hand out the new files"
	for _, profile := range sorted.Keys(byProfile) {
		users := byProfile[profile]
		revoked := slice.Filter(users, func(u ListedUser) bool { return u.Revoked })
		expired := slice.Filter(users, reached(expiry.Expired))
		overdue := slice.Filter(users, reached(expiry.Overdue))
		some := func(these []ListedUser) string {
			names := sorted.Set(slice.Map(these, func(u ListedUser) string { return u.Name }))
			return fmt.Sprintf("%d of %s (%s)", len(these), textfmt.Count(len(users), "listed user"), list(names, maxPlaces))
		}
		r := Result{Object: "profile " + profile, Status: Pass, Want: "a valid credential for each listed user"}
		renew := "run " + j.provisioner() + ", hand out the new files, and find out why it has not run in time"
		switch {
		case len(expired) > 0:
			r.Status, r.Got, r.Hint = Fail, "expired: "+some(expired), renew
		case swept(users):
			r.Status = Fail
			r.Got = "without a new credential since all users were revoked: " + some(revoked)
			r.Hint = readmit
		case len(overdue) > 0:
			r.Got, r.Hint = "in the last quarter of their life: "+some(overdue), renew
		case len(revoked) > 0:
			r.Got = "revoked by hand, so they cannot log in: " + some(revoked)
			r.Hint = "remove them from the policy; or to let one in again, run " + j.provisioner() + " --renew " + revoked[0].Name
		default:
			r.Got = textfmt.Count(len(users), "listed user")
		}
		rows = append(rows, r)
	}
	return rows
}

// revocationsOfAll returns, by profile, when * was last revoked in its account, in Unix seconds, or 0.
func (j *judging) revocationsOfAll() map[string]int64 {
	last := map[string]int64{}
	for _, m := range j.usable() {
		for _, p := range slice.Filter(j.expect.Profiles, func(p Profile) bool { return p.Account != "" }) {
			last[p.Name] = max(last[p.Name], j.accountOn(m, p.Account).Revoked["*"].Unix())
		}
	}
	return last
}

// toRenew returns users as --renew takes them. For many, it returns a placeholder.
func toRenew(users []ListedUser) string {
	const mostNames = 20
	if len(users) > mostNames {
		return "USERS"
	}
	return strings.Join(slice.Map(users, func(u ListedUser) string { return u.Name }), ",")
}
