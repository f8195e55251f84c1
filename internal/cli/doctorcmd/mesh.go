package doctorcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/cli/mesh"
	"github.com/cotalctl/cotalctl/internal/core/apply/conf"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/space/doctorinput"
	"github.com/cotalctl/cotalctl/internal/nats/greeting"
	"github.com/cotalctl/cotalctl/matrix"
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
	ctx, cancel := context.WithTimeout(a.Ctx, c.Timeout.Duration())
	defer cancel()
	info, err := greeting.Way{}.Read(ctx, address)
	if err != nil {
		return exit.Failed(fmt.Errorf("the broker of the mesh does not answer at %s: %w", address, err), "start the mesh")
	}
	ct, err := matrix.Embedded(flags.DefaultContract)
	if err != nil {
		return err
	}
	topology, _ := ct.Topology(mesh.Topology)
	dc, err := doctorinput.New(a.Env(), doctorinput.Request{Contract: ct, Topology: topology, Dir: c.Dir,
		Basis: "contract " + ct.Name + ", on a mesh of " + mesh.Maker})
	if err != nil {
		return err
	}
	server, varz := doctor.Server{ID: info.ID, Name: info.Name, Version: info.Version}, &doctor.Varz{MaxPayload: info.MaxPayload, MaxControlLine: configured.ConnectLine}
	if info.JetStream {
		varz.JetStream = &doctor.JetStream{}
	}
	snapshot := doctor.Snapshot{Schema: doctor.SnapshotSchema, Taken: a.Now(), Connected: server}
	snapshot.Varz.Refused = "the mesh stores no system credential that may ask"
	skipped, err := dc.Judge(&snapshot)
	snapshot.Varz = doctor.Round[doctor.Varz]{Answers: []doctor.Answer[doctor.Varz]{{Server: server, Data: varz}}}
	report, again := dc.Judge(&snapshot)
	if err = cmp.Or(err, again); err != nil {
		return err
	}
	greeted := report.Checks
	report.Checks, report.Complete, report.ExpectedServers = skipped.Checks, false, 0
	for i, check := range report.Checks {
		report.Checks[i].Hint, report.Checks[i].Want = needs, "a system credential"
		if at := slices.IndexFunc(greeted, func(r doctor.Result) bool { return r.ID == check.ID }); at >= 0 && check.ID >= "D002" && check.ID <= "D006" {
			if report.Checks[i] = greeted[at]; check.ID == "D004" {
				report.Checks[i].Got += ", as configured"
			}
		}
	}
	return c.finish(a, report)
}
