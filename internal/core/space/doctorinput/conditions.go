package doctorinput

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// Conditions returns the conditions of the directory. evidence has what the servers have shown.
func (c *Case) Conditions(evidence condition.Facts) condition.Set {
	if c.dir == nil {
		return nil
	}
	f := condition.OfDirectory(c.dir, c.env.Now(), strings.Fields(c.req.Space)...)
	f.Compared = evidence.Compared
	f.Superseded = evidence.Superseded
	f.InSync = evidence.InSync
	f.Reaches = evidence.Reaches
	f.Serving = func() bool { return c.dir.Serving(c.env.Context) != nil }
	return condition.All(f)
}

// addConditions lists the conditions in a report. Only if the servers have other JWTs than the directory, it asks them whether another copy
// of the directory has made those.
func (r *Rounds) addConditions(ctx context.Context, report *doctor.Report) {
	var evidence condition.Facts
	if r.space != nil && r.space.dir != nil {
		const accountJWT = "D021"
		compared := slice.Filter(report.Checks, func(c doctor.Result) bool { return c.ID == accountJWT })
		differs := slices.ContainsFunc(compared, func(c doctor.Result) bool { return c.Status != doctor.Pass })
		evidence.InSync = len(compared) > 0 && !differs
		evidence.Compared = evidence.InSync
		if differs && r.Conn.IsConnected() {
			evidence.Superseded = r.superseded(ctx)
		}
		if own := r.dir.Announced(ctx); own != nil && own.ServerID == r.Conn.ConnectedServerId() && r.Conn.ConnectedClusterName() == "" {
			evidence.Reaches = condition.OwnBroker
		}
	}
	for _, f := range r.Conditions(evidence) {
		report.Conditions = append(report.Conditions, doctor.Condition{Name: f.Condition.String(), Text: f.Err.Error(), Remedy: f.Remedy})
	}
}

// superseded returns nil also if the accounts cannot be read, which the checks report.
func (r *Rounds) superseded(ctx context.Context) (err error) {
	own, _ := (&accounts.Writer{Dir: r.dir, Space: r.space.name}).InOrder()
	onServers, _ := accounts.ReadAll(ctx, r.Conn, r.Env.Now, slice.Map(own, func(a *keydir.Account) string { return a.Public }))
	for _, a := range own {
		err = cmp.Or(err, r.dir.CheckCurrent(a, onServers[a.Public]))
	}
	if err != nil {
		keydir.SupersededFlag.Set(r.dir, r.space.name, true)
	}
	return err
}
