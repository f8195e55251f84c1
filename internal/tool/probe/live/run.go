package live

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/probe"
)

// Run probes the users of a plan on each of the given servers.
type Run struct {
	Dialer
	Servers []string
	Plan    *probe.Plan
	Report  *probe.Report
}

// ErrNoPrediction means that the expected permissions are unknown: there is no profile, and neither the credential nor the server lists
// them.
var ErrNoPrediction = errors.New("the credential contains no permissions, and the server does not report them")

// User probes one user. written is the permissions in its credential, or nil. To find unexpected grants, it also tries operations from
// written and from the permissions that the server reports. Without a profile, the prediction is written, or else the server's report.
func (r Run) User(ctx context.Context, u *probe.User, written *jwt.Permissions, login ...nats.Option) error {
	r.Options = slices.Concat(r.Options, login)
	var known []subject.Permissions
	if written != nil {
		known = append(known, probe.Model(*written))
	}
	planned := r.Plan.Operations(u, r.Report, known...)
	for _, server := range r.Servers {
		if err := r.on(ctx, server, u, planned, &known); err != nil {
			return cmp.Or(ctx.Err(), fmt.Errorf("%s on %s: %w", u.Name, connect.Redacted(server), err))
		}
	}
	return nil
}

func (r Run) on(ctx context.Context, server string, u *probe.User, ops []probe.Op, known *[]subject.Permissions) error {
	c, err := r.Dial(ctx, server)
	if err != nil {
		return err
	}
	defer c.Close()
	told, err := c.Permissions(ops)
	if err != nil {
		return err
	}
	if told != nil {
		*known = append(*known, probe.Model(*told))
		ops = probe.Distinct(slices.Concat(ops, probe.Around(probe.Model(*told))))
	}
	switch {
	case len(*known) == 0 && u.Profile == nil:
		return ErrNoPrediction
	case len(*known) == 0:
		r.Report.Omit("grants unrelated to the profiles, as the server does not list the permissions", u.Name)
	case u.Profile == nil:
		u.Expected = (*known)[0]
	}
	u.Expected.Release = c.Release()
	if server = connect.Redacted(server); len(r.Servers) == 1 {
		server = ""
	}
	verdicts, err := c.Try(ops)
	for i, verdict := range verdicts {
		r.Report.Add(u, ops[i], verdict, server)
	}
	if err == nil && c.anchor.Subject == "" {
		r.withoutSubscription(u, c.harmless(ops), server)
	}
	return err
}

// withoutSubscription handles a user whose harmless subscriptions were all refused. Each one that should have passed is a disagreement.
func (r Run) withoutSubscription(u *probe.User, ops []probe.Op, server string) {
	r.Report.Omit("subscriptions, because every one that the user may make could take messages from other clients", u.Name)
	for _, op := range ops {
		if op.Allowed(u.Expected) {
			r.Report.Add(u, op, probe.Refused, server)
		}
	}
}
