package doctorinput

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// Conditions returns the conditions of the directory. evidence holds the facts that came from the servers.
func (c *Case) Conditions(evidence condition.Facts) condition.Set {
	if c.dir == nil {
		return nil
	}
	f := condition.OfDirectory(c.dir, c.env.Now(), strings.Fields(c.req.Space)...)
	f.Compared = evidence.Compared
	f.Superseded = evidence.Superseded
	f.Reaches = evidence.Reaches
	f.Serving = func() bool { return c.dir.Serving(c.env.Context) != nil }
	return condition.All(f)
}

// addConditions adds the directory's conditions to a report. If the servers' JWTs differ from the directory's, it also checks whether another copy
// of the directory has written them. It lists not-pushed even if they do not differ, because the doctor may not have reached every server.
func (r *Rounds) addConditions(ctx context.Context, report *doctor.Report) {
	var evidence condition.Facts
	if r.space != nil && r.space.dir != nil {
		const accountJWTCheck = "D021"
		compared := slice.Filter(report.Checks, func(c doctor.Result) bool { return c.ID == accountJWTCheck })
		differs := slices.ContainsFunc(compared, func(c doctor.Result) bool { return c.Status != doctor.Pass })
		evidence.Compared = len(compared) > 0 && !differs
		if differs && r.Conn.IsConnected() {
			evidence.Superseded = r.superseded(ctx)
		}
		ownBroker := r.dir.Announced(ctx)
		if ownBroker != nil && ownBroker.ServerID == r.Conn.ConnectedServerId() && r.Conn.ConnectedClusterName() == "" {
			evidence.Reaches = condition.OwnBroker
			if named, _ := condition.HasNamedServers(r.dir); named { // the conditions report a file that cannot be read
				evidence.Compared = false // this broker loads the directory's accounts, so it says nothing about those servers
			}
		}
	}
	for _, f := range r.Conditions(evidence) {
		f.Remedy = cmp.Or(f.Remedy, exit.Advice(f.Err))
		report.Conditions = append(report.Conditions, doctor.Condition{Name: f.Condition.String(), Text: f.Err.Error(), Remedy: f.Remedy})
		switch f.Condition {
		case condition.Superseded, condition.Migrating:
			replacePushHints(report, f)
		case condition.ApplyUnfinished:
			qualifyAbsentStreams(report)
		}
	}
}

// replacePushHints gives the failed checks of the accounts' JWTs the remedy of a condition in which no command pushes them.
func replacePushHints(report *doctor.Report, f condition.Finding) {
	for i, c := range report.Checks {
		if c.Status == doctor.Fail && c.ID >= "D021" && c.ID <= "D025" {
			report.Checks[i].Hint = f.Remedy
		}
	}
}

// qualifyAbsentStreams adds to the hint for each absent stream that an unfinished apply may never have made it.
func qualifyAbsentStreams(report *doctor.Report) {
	for i, c := range report.Checks {
		if c.Status == doctor.Fail && c.ID == "D030" {
			report.Checks[i].Hint = "if the stream is new in the policy, the unfinished apply has not made it yet; otherwise " + c.Hint
		}
	}
}

// superseded fails, and flags the directory, if another copy has changed an account. It ignores read errors, which the checks report.
func (r *Rounds) superseded(ctx context.Context) (err error) {
	stored, _ := (&accounts.Writer{Dir: r.dir, Space: r.space.name}).InOrder()
	serverJWTs, _ := accounts.ReadAll(ctx, r.Conn, r.Env.Now, slice.Map(stored, func(a *keydir.Account) string { return a.Public }))
	for _, a := range stored {
		err = cmp.Or(err, r.dir.CheckCurrent(a, serverJWTs[a.Public]))
	}
	if err != nil {
		keydir.SupersededFlag.Set(r.dir, r.space.name, true)
	}
	return err
}
