package space

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/connect"
	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/issue"
	"github.com/cotalctl/cotalctl/internal/mint"
	"github.com/cotalctl/cotalctl/internal/provision"
	"github.com/cotalctl/cotalctl/internal/show"
	"github.com/cotalctl/cotalctl/internal/trust"
)

// FitRequest asks for the doctor before a command writes.
type FitRequest struct {
	Command    string         // as the log names it
	Servers    int            // of the cluster, that must answer; 0: as many as two agreeing sources say
	Cluster    map[string]int // servers of further clusters, by name
	SkipDoctor string         // why the doctor is not asked
	Wait       time.Duration  // longest wait for the doctor's answers; 0 is its own default
}

// Fitness is what the doctor found before anything was written, or that it was not asked. Nil: there is no server to ask about.
type Fitness struct {
	dialer *dialer
	floors doctor.Floors
	judge  func(doctor.Floors) *doctor.Report // nil: it was not asked
	entry  trust.LogEntry

	servers []doctor.ReportServer // that were found fit; none: it was not asked
}

// gateChecks are the checks of which each must pass: the answers are of every server, and each has what the contract needs. What else
// the doctor finds is for the operator to weigh.
var gateChecks = []string{"D001", "D002", "D003", "D004", payloadCheck, "D006", syncCheck}

// fit has the doctor look at every server and refuses those that are not fit. It writes nothing.
func (d *dialer) fit(r FitRequest) (*Fitness, error) {
	b := d.env.batch
	if b == nil {
		return d.askDoctor(r)
	}
	found, err := b.fitness.get([2]any{d.contract, d.topology}, func() (*Fitness, error) { return d.askDoctor(r) })
	if err != nil {
		return nil, err
	}
	f := *found
	if f.dialer = d; f.judge != nil {
		d.fitIDs = serverIDs(f.servers)
	}
	return &f, nil
}

func (d *dialer) askDoctor(r FitRequest) (*Fitness, error) {
	f := &Fitness{dialer: d, entry: trust.LogEntry{Command: r.Command, Server: loggedURLs(d.url)}}
	if r.SkipDoctor != "" {
		f.entry.Event, f.entry.Reason, f.entry.Skipped = trust.LogSkipDoctor, strings.TrimSpace(r.SkipDoctor), gateChecksOf(d.contract)
		fmt.Fprintf(d.env.Notes, "cotalctl: warning: the servers were not checked: --skip-doctor %q\n", f.entry.Reason)
		return f, nil
	}
	var err error
	if f.floors, err = FloorsFor(d.dir.Path(), d.contract, d.topology); err != nil {
		return nil, err
	}
	nc, err := d.doctor("; or go on without: --skip-doctor REASON")
	if err != nil {
		return nil, err
	}
	defer nc.Close()
	if err := connect.CheckVersion(nc.ConnectedServerVersion(), d.contract.Broker.Floor); err != nil {
		return nil, err
	}
	if f.judge, err = consult(d.env, nc, cmp.Or(r.Wait, doctor.DefaultTimeout), doctor.Expect{Servers: r.Servers, Clusters: r.Cluster}); err != nil {
		return nil, err
	}
	report := f.judge(f.floors)
	f.passed(report)
	if err := clocksAgree(report); err != nil {
		return nil, err
	}
	if err := d.env.refuseUnfit(d.withoutNeededListeners(report)); err != nil {
		return nil, err
	}
	f.servers, d.fitIDs = report.Servers, serverIDs(report.Servers)
	return f, nil
}

// checkFitness has the doctor look at the broker that a space is worked on with. One in this process has its settings from the directory and
// is not asked; one that was found running on the directory may be of an older contract or an edited configuration, and is.
func (s *Space) checkFitness() (err error) {
	r := s.req.Fit
	switch {
	case r == nil:
		return nil
	case s.broker != nil && (r.Servers > 1 || len(r.Cluster) > 0):
		return exit.Usage(fmt.Errorf("--servers or --cluster, and no server runs on %s: got more than the embedded broker", show.Path(s.req.Dir)),
			"name a server with --server URL")
	case s.broker != nil && s.info.Replicas > 1 && !s.applying: // it would refuse the first stream, or hold a space beside that of the cluster
		return exit.Usage(fmt.Errorf("space %s is to have %d replicas, and no server runs on %s: got the embedded broker, which holds one",
			s.name, s.info.Replicas, show.Path(s.req.Dir)), "name the servers of the cluster with --server URL[,URL…]; cotalctl explain cluster shows how to make one")
	case s.broker != nil:
		return nil
	case s.req.Server == "" && r.SkipDoctor == "" && s.requireRole(contract.RoleDoctor) != nil:
		return nil // a contract without a doctor, on the directory's own broker
	}
	if s.fitness, err = s.dialer.fit(*r); err == nil {
		s.servers = s.fitness.servers
	}
	return err
}

// begin is the first step of a plan that changes something.
func (s *Space) begin(plan *provision.Plan) error {
	if plan.Pending() == 0 || s.logged {
		return nil
	}
	err := s.fitness.record()
	s.logged = err == nil
	return err
}

// consult asks the doctor once; what it returns judges the answers as often as there are floors.
func consult(env *Env, nc *nats.Conn, wait time.Duration, expect doctor.Expect) (func(doctor.Floors) *doctor.Report, error) {
	ctx, cancel := context.WithTimeout(env.Context, 2*wait)
	defer cancel()
	snapshot, err := doctor.Gather(ctx, nc, doctor.Options{Timeout: wait, Now: env.Now, Servers: expect.Servers, Clusters: expect.Clusters})
	if err != nil {
		return nil, connect.Explained("gather", err)
	}
	return func(f doctor.Floors) *doctor.Report { return doctor.Judge(snapshot, f, expect) }, nil
}

// doctor connects with the doctor's credential of the directory. otherwise ends each hint.
func (d *dialer) doctor(otherwise string) (*nats.Conn, error) {
	remedy := "make the system credentials anew: cotalctl rotate system --dir " + show.Arg(d.dir.Path()) + otherwise
	if d.contract.Roles[contract.RoleDoctor] == "" {
		return nil, exit.Failed(fmt.Errorf("contract %s gives the role %s to no profile, so that the servers cannot be checked",
			d.contract.Name, contract.RoleDoctor), "name one under roles: in its contract.yaml"+otherwise)
	}
	path, err := SystemCreds(d.dir, d.contract, contract.RoleDoctor)
	if errors.Is(err, trust.ErrNotFound) {
		return nil, exit.Failed(fmt.Errorf("no credential to ask whether the servers are fit: %w", err), remedy)
	}
	if err != nil {
		return nil, err
	}
	has, err := issue.Credential(path)
	if err != nil {
		return nil, exit.Failed(err, remedy)
	}
	if now := d.env.Now(); has.Expires <= now.Unix() {
		return nil, exit.Failed(fmt.Errorf("%s: the doctor's credential expired at %s", show.Path(path),
			time.Unix(has.Expires, 0).UTC().Format(time.RFC3339)), remedy)
	}
	return d.systemFile(path)
}

// refuseUnfit is nil where every check of the gate passed; else the others are printed as the doctor prints them.
func (e *Env) refuseUnfit(report *doctor.Report) error {
	gate, rest := *report, *report
	gate.Checks, rest.Checks = []doctor.Result{}, []doctor.Result{}
	for _, c := range report.Checks {
		switch {
		case slices.Contains(gateChecks, c.ID):
			gate.Checks = append(gate.Checks, c)
		case c.Status == doctor.Fail:
			rest.Checks = append(rest.Checks, c)
		}
	}
	code, all := gate.ExitCode(), len(gate.Checks)
	if code == exit.CodeClean && !slices.ContainsFunc(gate.Checks, func(c doctor.Result) bool { return c.ID == gateChecks[0] }) {
		return exit.Failed(errors.New("whether the servers are fit cannot be told: no check counted them"), "")
	}
	gate.Checks = slices.DeleteFunc(gate.Checks, func(c doctor.Result) bool { return c.Status == doctor.Pass })
	if err := errors.Join(e.quote(gate, ""), e.quote(rest, "warning: the doctor says what refuses nothing here")); err != nil {
		return err
	}
	const hint = "cotalctl doctor says the same; put it right, or go on in spite of it, which is logged: --skip-doctor REASON"
	switch n := gate.Count(doctor.Fail); code {
	case exit.CodeClean:
		return nil
	case exit.CodeFindings:
		return exit.Refused(fmt.Errorf("the servers are not fit: %d of %d checks failed, and nothing was written", n, all), hint)
	}
	return exit.Failed(fmt.Errorf("whether the servers are fit cannot be told: %d of %d checks could not look, and nothing was written",
		gate.Count(doctor.Skip), all), hint)
}

// quote prints what is left of a report under a title.
func (e *Env) quote(r doctor.Report, title string) error {
	if len(r.Checks) == 0 {
		return nil
	}
	var text strings.Builder
	if err := r.Write(&text, doctor.Render{Bare: true}); err != nil {
		return err
	}
	if title != "" {
		fmt.Fprintf(e.Notes, "cotalctl: %s\n", title)
	}
	for line := range strings.Lines(text.String()) {
		fmt.Fprintf(e.Notes, "cotalctl: %s", contract.Redact(line))
	}
	return nil
}

// maxLoggedVersions and mostURLs bound what the log takes from a network and a command line.
const (
	maxLoggedVersions = 8
	maxLoggedURLs     = 1024
)

// passed fills the line of the log.
func (f *Fitness) passed(report *doctor.Report) {
	f.entry.Event, f.entry.Servers = trust.LogDoctorPassed, len(report.Servers)
	f.entry.Floors = &trust.LogFloors{Version: f.floors.Version, ControlLine: f.floors.ControlLine, Payload: f.floors.Payload}
	f.entry.Versions = nil
	for _, s := range report.Servers {
		f.entry.Versions = append(f.entry.Versions, truncate(s.Version, 40))
	}
	slices.Sort(f.entry.Versions)
	f.entry.Versions = slices.Compact(f.entry.Versions)
	f.entry.Versions = f.entry.Versions[:min(maxLoggedVersions, len(f.entry.Versions))]
}

func loggedURLs(urls string) string {
	return truncate(contract.Redact(connect.Redacted(urls)), maxLoggedURLs)
}

// truncate is the beginning of a text, as valid UTF-8.
func truncate(s string, most int) string {
	if len(s) > most {
		s = s[:most]
	}
	return strings.ToValidUTF8(s, "")
}

// checkConnectSize refuses a credential that is larger than what the floors were measured for, and that some server would not take.
func (f *Fitness) checkConnectSize(cred *mint.Credential) error {
	if f == nil || f.judge == nil {
		return nil
	}
	line := cred.ConnectBytes("") + f.dialer.contract.Broker.Margin
	if line <= f.floors.ControlLine {
		return nil
	}
	f.floors.ControlLine = line
	report := f.judge(f.floors)
	f.passed(report)
	return f.dialer.env.refuseUnfit(f.dialer.withoutNeededListeners(report))
}

// record writes the line of the log, before what it is about: what is not in the log is not done.
func (f *Fitness) record() error {
	if f == nil {
		return nil
	}
	return f.dialer.dir.AppendLog(f.dialer.space, f.dialer.env.Now(), f.entries("")...)
}

func (f *Fitness) entries(user string) []trust.LogEntry {
	if f == nil {
		return nil
	}
	f.entry.User = user
	return []trust.LogEntry{f.entry}
}

// StatedServers returns the number of servers that the user stated, or 0.
func (r Request) StatedServers() int {
	if r.Fit == nil {
		return 0
	}
	return r.Fit.Servers
}

// withoutNeededListeners is the gate's report without the checks of listeners that the contract needs. The gate looks into no account, so it
// could only warn that they are open.
func (d *dialer) withoutNeededListeners(report *doctor.Report) *doctor.Report {
	const leafCheck, mqttCheck = "D012", "D013"
	l, out := LoginsOf(d.contract, d.topology, ""), *report
	out.Checks = slices.DeleteFunc(slices.Clone(out.Checks), func(r doctor.Result) bool {
		return l.Leaf && r.ID == leafCheck || l.MQTT && r.ID == mqttCheck
	})
	return &out
}
