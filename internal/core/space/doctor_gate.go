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
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/core/provision"
)

// FitRequest makes a command run the doctor before it writes anything.
type FitRequest struct {
	Command    string         // the command's name in the log
	Servers    int            // servers that must answer; 0: their answers must show that none is missing
	Cluster    map[string]int // servers of further clusters, by name
	SkipDoctor string         // the user's reason for skipping the doctor
	Wait       time.Duration  // timeout of the doctor; 0 means its default

	stores map[string]string // the keys of the accounts whose stores must be healthy, by name; nil if none must
}

// Fitness is the result of the doctor's run before a write, or of skipping it. A nil *Fitness means that there was no server to check.
type Fitness struct {
	dialer *dialer
	floors doctor.Floors
	survey *survey // nil if the doctor was skipped
	entry  keydir.LogEntry

	servers []doctor.ReportServer // the servers that passed; empty if the doctor was skipped
}

// gateChecks must all pass: they verify that every server answered and meets the contract's needs. The doctor's other findings are only
// warnings.
var gateChecks = []string{"D001", "D002", "D003", "D004", payloadCheck, "D006", syncCheck}

// storeChecks must not fail before a new user is minted. They look only at the space's own accounts.
var storeChecks = []string{"D032", "D060"}

// fit runs the doctor, once per batch, and fails unless every server passes the required checks. It writes nothing.
func (d *dialer) fit(r FitRequest) (*Fitness, error) {
	b := d.env.batch
	ask := func() (*Fitness, error) { return d.askDoctor(r) }
	if b != nil {
		ask = func() (*Fitness, error) {
			return b.fitness.get([3]any{d.contract, d.topology, r.stores != nil}, func() (*Fitness, error) { return d.askDoctor(r) })
		}
	}
	found, err := ask()
	if err != nil {
		return nil, err
	}
	f := *found
	f.dialer = d
	if f.survey == nil {
		return &f, nil
	}
	d.fitIDs = serverIDs(f.servers)
	return &f, f.refuseUnhealthy(r.stores)
}

// refuseUnhealthy fails if a server reports a fault of the accounts' streams, or one of those has no leader.
func (f *Fitness) refuseUnhealthy(stores map[string]string) error {
	if stores == nil {
		return nil
	}
	report := doctor.Report{Checks: f.survey.faults(stores)}
	if len(report.Checks) == 0 {
		return nil
	}
	if err := f.dialer.env.quote(report, ""); err != nil {
		return err
	}
	return exit.Refused(fmt.Errorf("the stores of space %s are not healthy, and nothing was written", f.dialer.space),
		"fix that, or skip the checks with --skip-doctor REASON, which is logged; a renewal with --key is not stopped")
}

func (d *dialer) askDoctor(r FitRequest) (*Fitness, error) {
	f := &Fitness{dialer: d, entry: keydir.LogEntry{Command: r.Command, Server: loggedURLs(d.url)}}
	if r.SkipDoctor != "" {
		f.entry.Event, f.entry.Reason, f.entry.Skipped = keydir.LogSkipDoctor, strings.TrimSpace(r.SkipDoctor), gateChecksOf(d.contract)
		fmt.Fprintf(d.env.Notes, "cotalctl: warning: the servers were not checked: --skip-doctor %q\n", f.entry.Reason)
		return f, nil
	}
	var err error
	if f.floors, err = FloorsFor(d.dir.Path(), d.contract, d.topology); err != nil {
		return nil, err
	}
	var health *doctor.HealthOptions
	if r.stores != nil {
		RenewDoctor(d.env, Request{Dir: d.dir.Path(), Server: d.url, Options: d.opts, Timeout: d.timeout}, d.contract)
		health = &doctor.HealthOptions{}
		if d.env.batch == nil { // a batch asks once, for all its spaces
			health.Accounts = sorted.Values(r.stores)
		}
	}
	nc, err := d.doctor("; or skip the checks with --skip-doctor REASON")
	if err != nil {
		return nil, err
	}
	defer nc.Close()
	if err := connect.CheckVersion(nc.ConnectedServerVersion(), d.contract.Broker.Floor); err != nil {
		return nil, err
	}
	if f.survey, err = consult(d.env, nc, doctor.Options{Timeout: r.Wait, Servers: r.Servers, Clusters: r.Cluster, Health: health}); err != nil {
		return nil, err
	}
	report := f.survey.judge(f.floors)
	f.passed(report)
	if err := clocksAgree(report); err != nil {
		return nil, err
	}
	if err := d.env.refuseUnfit(d.withoutNeededListeners(report)); err != nil {
		return nil, err
	}
	f.servers, d.fitIDs = report.Servers, serverIDs(report.Servers)
	if d.renews == nil { // a mint; the other commands check it after their push
		return f, d.checkPinned(nc)
	}
	return f, nil
}

// Fit runs the doctor's checks before minting. unfit names the checks that a server fails. unsure says why a server could not be checked.
func (r *Resident) Fit(ctx context.Context, req FitRequest) (unfit, unsure error) {
	if req.SkipDoctor != "" {
		skipped, _ := r.dialer(ctx).askDoctor(req) // a skip cannot fail
		return nil, skipped.record()
	}
	floors, err := FloorsFor(r.Dir.Path(), r.Contract, r.Topology)
	if err != nil {
		return nil, err
	}
	nc, err := r.dialer(ctx).doctor("")
	if err != nil {
		return nil, err
	}
	defer nc.Close()
	answers, err := consult(r.within(ctx), nc, doctor.Options{Timeout: req.Wait, Servers: req.Servers, Clusters: req.Cluster})
	if err != nil {
		return nil, err
	}
	for _, c := range answers.judge(floors).Checks {
		found := fmt.Errorf("%s %s on %s: %s (expected: %s)", c.ID, c.Title, *cmp.Or(c.Server, new("the cluster")), c.Got, c.Want)
		switch {
		case c.Status == doctor.Pass || !slices.Contains(gateChecks, c.ID):
		case c.Status == doctor.Fail && c.ID != gateChecks[0]:
			unfit = cmp.Or(unfit, found)
		default:
			unsure = cmp.Or(unsure, found)
		}
	}
	return unfit, unsure
}

// checkFitness runs the doctor on the space's broker. An embedded broker is skipped, because it takes its settings from the directory. A
// broker that was already running is checked, because its configuration may be old or edited.
func (s *Space) checkFitness() (err error) {
	r := s.req.Fit
	switch {
	case r == nil:
		return nil
	case s.servers.broker != nil && (r.Servers > 1 || len(r.Cluster) > 0):
		return exit.Usage(fmt.Errorf("--servers and --cluster need running servers, but no server runs on %s", show.Path(s.req.Dir)),
			"name a server with --server URL")
	case s.servers.broker != nil && s.info.Replicas > 1 && !s.servers.applying: // the broker would reject the first stream, or duplicate the cluster's space
		return exit.Usage(fmt.Errorf("space %s needs %d replicas, but no server runs on %s and the embedded broker is a single server",
			s.name, s.info.Replicas, show.Path(s.req.Dir)), "name the servers of the cluster with --server URL[,URL…]; cotalctl explain cluster shows how to make one")
	case s.servers.broker != nil:
		return nil
	case s.req.Server == "" && r.SkipDoctor == "" && requireRole(s.contract, contract.RoleDoctor) != nil:
		return nil // the directory's own broker, and the contract has no doctor role
	}
	s.servers.fitness, err = s.servers.fit(*r)
	return err
}

// begin logs the doctor's result before the first change of a plan.
func (s *Space) begin(plan *provision.Plan) error {
	if plan.Pending() == 0 || s.logged {
		return nil
	}
	err := s.servers.fitness.record()
	s.logged = err == nil
	return err
}

// survey is what the servers have answered.
type survey struct {
	// The snapshot stays in functions, so that packages that import this one do not compile its generic types.
	judge  func(doctor.Floors) *doctor.Report           // checks the answers against minimum requirements, without their health
	faults func(keys map[string]string) []doctor.Result // the failed storeChecks of the accounts, which are given by name

	capacities []provision.Capacity
}

func newSurvey(snapshot *doctor.Snapshot, expect doctor.Expect) *survey {
	s := &survey{capacities: capacitiesOf(snapshot)}
	s.judge = func(f doctor.Floors) *doctor.Report {
		settings := *snapshot
		settings.Health = nil
		return doctor.Judge(&settings, f, expect)
	}
	s.faults = func(keys map[string]string) []doctor.Result {
		if !snapshot.Health.Complains() {
			return nil
		}
		e := expect
		e.Keys = keys
		failed := func(c doctor.Result) bool { return c.Status == doctor.Fail && slices.Contains(storeChecks, c.ID) }
		return slice.Filter(doctor.Judge(snapshot, doctor.Floors{}, e).Checks, failed)
	}
	return s
}

// consult queries the servers. It waits while they cannot be counted because the cluster is settling.
func consult(env *Env, nc *nats.Conn, o doctor.Options) (*survey, error) {
	o.Timeout, o.Now = cmp.Or(o.Timeout, doctor.DefaultTimeout), env.Now
	expect := doctor.Expect{Servers: o.Servers, Clusters: o.Clusters}
	round := func(o doctor.Options) (*doctor.Snapshot, error) {
		ctx, cancel := context.WithTimeout(env.Context, 2*o.Timeout)
		defer cancel()
		return gather(ctx, nc, o)
	}
	counted := func(s *doctor.Snapshot) bool {
		electing := len(cmp.Or(o.Health, &doctor.HealthOptions{}).Accounts) > 0 && s.Health.Settling() // other accounts are not waited for
		return !electing && doctor.Judge(s, doctor.Floors{}, expect).Complete
	}
	snapshot, err := GatherSettled(env.Context, nc, o, round, counted)
	if err != nil {
		return nil, connect.Explained("gather", err)
	}
	return newSurvey(snapshot, expect), nil
}

// doctor connects with the directory's doctor credential. The text in otherwise is appended to the hint of any error.
func (d *dialer) doctor(otherwise string) (*nats.Conn, error) {
	remedy := "replace the system credentials: cotalctl rotate system --dir " + show.Arg(d.dir.Path()) + otherwise
	if d.contract.Roles[contract.RoleDoctor] == "" {
		return nil, exit.Failed(fmt.Errorf("contract %s has no profile with the role %s, so the servers cannot be checked",
			d.contract.Name, contract.RoleDoctor), "name one under roles: in its contract.yaml"+otherwise)
	}
	path, err := SystemCreds(d.dir, d.contract, contract.RoleDoctor)
	if errors.Is(err, keydir.ErrNotFound) {
		return nil, exit.Failed(fmt.Errorf("there is no credential to check the servers with: %w", err), remedy)
	}
	if err != nil {
		return nil, err
	}
	if _, err := credential.Credential(path); err != nil {
		return nil, exit.Failed(err, remedy)
	}
	return d.systemCreds(path)
}

// refuseUnfit prints the checks that did not pass, and returns an error if any of them is in gateChecks.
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
		return exit.Failed(errors.New("cannot tell whether the servers meet the requirements: no check counted them"), "")
	}
	gate.Checks = slices.DeleteFunc(gate.Checks, func(c doctor.Result) bool { return c.Status == doctor.Pass })
	if err := errors.Join(e.quote(gate, ""), e.quote(rest, "warning: these checks failed too, but do not stop the command")); err != nil {
		return err
	}
	const hint = "cotalctl doctor shows the same results; fix them, or skip the checks with --skip-doctor REASON, which is logged"
	switch n := gate.Count(doctor.Fail); code {
	case exit.CodeClean:
		return nil
	case exit.CodeFindings:
		return exit.Refused(fmt.Errorf("the servers do not meet the requirements: %d of %d checks failed, and nothing was written", n, all), hint)
	}
	return exit.Failed(fmt.Errorf("cannot tell whether the servers meet the requirements: %d of %d checks could not run, and nothing was written",
		gate.Count(doctor.Skip), all), hint)
}

// quote prints a report's checks under a title, if there are any.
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
		fmt.Fprintf(e.Notes, "cotalctl: %s", problem.Redact(line))
	}
	return nil
}

// Limits for the log fields that come from the network or the command line.
const (
	maxLoggedVersions = 8
	maxLoggedURLs     = 1024
)

// passed fills the log entry from a report.
func (f *Fitness) passed(report *doctor.Report) {
	f.entry.Event, f.entry.Servers = keydir.LogDoctorPassed, len(report.Servers)
	f.entry.Floors = &keydir.LogFloors{Version: f.floors.Version, ControlLine: f.floors.ControlLine, Payload: f.floors.Payload}
	f.entry.Versions = nil
	for _, s := range report.Servers {
		f.entry.Versions = append(f.entry.Versions, truncate(s.Version, 40))
	}
	slices.Sort(f.entry.Versions)
	f.entry.Versions = slices.Compact(f.entry.Versions)
	f.entry.Versions = f.entry.Versions[:min(maxLoggedVersions, len(f.entry.Versions))]
}

func loggedURLs(urls string) string {
	return truncate(problem.Redact(connect.Redacted(urls)), maxLoggedURLs)
}

// truncate cuts s to at most the given number of bytes of valid UTF-8.
func truncate(s string, most int) string {
	if len(s) > most {
		s = s[:most]
	}
	return strings.ToValidUTF8(s, "")
}

// checkConnectSize checks the servers again if cred is larger than the doctor's run assumed, and fails if a server would reject it.
func (f *Fitness) checkConnectSize(cred *mint.Credential) error {
	if f == nil || f.survey == nil {
		return nil
	}
	line := cred.ConnectBytes("") + f.dialer.contract.Broker.Margin
	if line <= f.floors.ControlLine {
		return nil
	}
	f.floors.ControlLine = line
	report := f.survey.judge(f.floors)
	f.passed(report)
	return f.dialer.env.refuseUnfit(f.dialer.withoutNeededListeners(report))
}

// record writes the log entry. Call it before the change, so that no change goes unlogged.
func (f *Fitness) record() error {
	if f == nil {
		return nil
	}
	return f.dialer.dir.AppendLog(f.dialer.space, f.dialer.env.Now(), f.entries("")...)
}

func (f *Fitness) entries(user string) []keydir.LogEntry {
	if f == nil {
		return nil
	}
	f.entry.User = user
	return []keydir.LogEntry{f.entry}
}

// StatedServers returns the number of servers that the user stated, or 0.
func (r Request) StatedServers() int {
	if r.Fit == nil {
		return 0
	}
	return r.Fit.Servers
}

// withoutNeededListeners drops the results about listeners that the contract needs. This run of the doctor inspects no accounts, so those
// results could only warn that the listeners are open.
func (d *dialer) withoutNeededListeners(report *doctor.Report) *doctor.Report {
	const leafCheck, mqttCheck = "D012", "D013"
	l, out := LoginsOf(d.contract, d.topology, ""), *report
	out.Checks = slices.DeleteFunc(slices.Clone(out.Checks), func(r doctor.Result) bool {
		return l.Leaf && r.ID == leafCheck || l.MQTT && r.ID == mqttCheck
	})
	return &out
}

// gather is [doctor.Gather] with nc's proxy and TLS settings, which it needs to dial the other addresses of --server.
func gather(ctx context.Context, nc *nats.Conn, o doctor.Options) (*doctor.Snapshot, error) {
	way, err := connect.Way(nc)
	if err != nil {
		return nil, err
	}
	o.TLS, o.Dial = way.TLS, way.Dial
	return doctor.Gather(ctx, nc, o)
}

func serverIDs(servers []doctor.ReportServer) []string {
	out := []string{}
	for _, s := range servers {
		out = append(out, s.ID)
	}
	return out
}
