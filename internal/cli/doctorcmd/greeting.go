package doctorcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/mesh"
	"github.com/cotalctl/cotalctl/internal/core/apply/conf"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/space/doctorinput"
	"github.com/cotalctl/cotalctl/internal/nats/greeting"
	"github.com/cotalctl/cotalctl/matrix"
	"github.com/cotalctl/cotalctl/spaces"
)

// greetMesh checks the broker of a mesh, which stores no credential that may inspect it. It reads the server's INFO and the configuration,
// and does not log in.
func (c *DoctorCmd) greetMesh(a *app.App) error {
	const needs = "name one with --creds FILE, and the broker with --server URL"
	if err := a.RefuseFlags("needs a system credential on a mesh of "+mesh.Maker, needs, "server", "save", "watch", "active", "active-creds"); err != nil {
		return err
	}
	file := mesh.Conf(c.Dir)
	estate, err := inventory.Read(inventory.Options{}, file)
	if err = cmp.Or(err, estate.Unread.Err()); err != nil || len(estate.Servers) != 1 {
		return cmp.Or(err, errors.New(show.Path(file)+" is not a server configuration"))
	}
	configured := estate.Servers[0]
	address := strings.TrimPrefix(conf.ClientURL(configured.Conf), "nats://")
	if address == "" {
		return errors.New(show.Path(file) + " does not say on which port the broker listens")
	}
	info, err := c.greet(a, connect.Servers{URLs: address})
	if err != nil {
		return exit.Failed(fmt.Errorf("the broker of the mesh does not answer at %s: %w", address, err), "start the mesh")
	}
	ct, err := matrix.Embedded(spaces.DefaultContract)
	if err != nil {
		return err
	}
	topology, _ := ct.Topology(mesh.Topology)
	dc, err := doctorinput.New(a.Env(), doctorinput.Request{Contract: ct, Topology: topology, Dir: c.Dir, Remedies: remedies(a, c.Dir),
		Basis: "contract " + ct.Name + ", on a mesh of " + mesh.Maker})
	if err != nil {
		return err
	}
	snapshot := greeted(a, info, "the mesh stores no system credential that may ask")
	snapshot.Health.Greeting.ConnectLine = configured.ConnectLimit(info.Version)
	report, err := dc.Judge(snapshot, doctorinput.Applied{})
	if err != nil {
		return err
	}
	for i := range report.Checks {
		switch r := &report.Checks[i]; {
		case r.Status == doctor.Skip:
			r.Hint, r.Want = needs, "a system credential"
		case r.ID == "D042" && r.Status == doctor.Fail: // it makes its agents' credentials so
			r.Status, r.Hint = doctor.Pass, "a copy of this file stays valid forever"
		case r.ID == "D004":
			r.Got += ", as configured"
		}
	}
	return c.finish(a, report)
}

// judgeGreeting reports on a server that admits nobody without a login.
func (c *DoctorCmd) judgeGreeting(a *app.App, dc *doctorinput.Case, servers connect.Servers) error {
	info, err := c.greet(a, servers)
	if err != nil {
		return connect.Explained("server "+connect.Redacted(servers.URLs), err)
	}
	const why = "the server needs a login"
	snapshot := greeted(a, info, why)
	snapshot.Health.Greeting.NeedsLogin, snapshot.Health.Login = true, &doctor.Login{Unasked: why}
	report, err := dc.Judge(snapshot, doctorinput.Applied{})
	if err == nil && c.Snapshot != "" {
		err = c.writeSnapshot(a, snapshot)
	}
	if err != nil {
		return err
	}
	return c.finish(a, report)
}

// judgeExpired reports on servers that no client can reach, because a certificate has expired. No flag of the doctor could cause that.
func (c *DoctorCmd) judgeExpired(a *app.App, dc *doctorinput.Case, servers connect.Servers, cause error) error {
	snapshot := &doctor.Snapshot{Schema: doctor.SnapshotSchema, Taken: a.Now(), Interrupted: "no connection could be made",
		Named: []doctor.Identity{{Address: connect.Redacted(servers.URLs), Stated: true, Rejected: true, Error: doctor.Explain(cause)}}}
	report, err := dc.Judge(snapshot, doctorinput.Applied{})
	if err == nil && c.Snapshot != "" {
		err = c.writeSnapshot(a, snapshot)
	}
	if err != nil {
		return err
	}
	return c.finish(a, report)
}

// greet reads the INFO of the first server that sends one.
func (c *DoctorCmd) greet(a *app.App, servers connect.Servers) (info greeting.Info, err error) {
	way, err := servers.TLS.Way()
	if err != nil {
		return info, err
	}
	for url := range strings.SplitSeq(servers.URLs, ",") {
		ctx, cancel := context.WithTimeout(a.Ctx, c.Timeout.Duration())
		info, err = way.Read(ctx, strings.TrimSpace(url))
		cancel()
		if err == nil {
			break
		}
	}
	return info, err
}

// greeted returns a snapshot with nothing but a server's INFO. why says why the server was asked nothing.
func greeted(a *app.App, info greeting.Info, why string) *doctor.Snapshot {
	return &doctor.Snapshot{Schema: doctor.SnapshotSchema, Taken: a.Now(), Varz: doctor.Round[doctor.Varz]{Refused: why},
		Connected: doctor.Server{ID: info.ID, Name: info.Name, Version: info.Version, Cluster: info.Cluster},
		Health: &doctor.Health{Greeting: doctor.Greeting{JetStream: info.JetStream, Domain: info.Domain, MaxPayload: info.MaxPayload,
			NeedsLogin: info.NeedsLogin}}}
}
