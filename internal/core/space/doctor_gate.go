package space

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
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
	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// FitRequest makes a command run the doctor before it writes anything.
type FitRequest struct {
	Command    string         // the command's name in the log
	Servers    int            // how many servers must answer; 0 means that their answers must show that no server is missing
	Cluster    map[string]int // how many servers each further cluster has, by cluster name
	SkipDoctor string         // the user's reason for skipping the doctor
	Wait       time.Duration  // timeout of the doctor; 0 means its default
}

// Fitness is the result of the doctor's run before a write, or of skipping it. A nil *Fitness means that there was no server to check.
type Fitness struct {
	dialer *Dialer
	floors doctor.Floors // the minimum settings that a server must have
	survey *survey       // nil if the doctor was skipped
	entry  keydir.LogEntry

	servers  []doctor.ReportServer // the servers that passed; empty if the doctor was skipped
	diverged map[[2]string]string  // see [census.Beliefs]; nil unless the accounts' health was asked for
}

// GateChecks must all pass before a write: every server answers and meets the contract's needs. Other failed checks are only warnings.
var GateChecks = []string{"D001", "D002", "D003", "D004", payloadCheck, "D006", syncCheck}

// storeChecks must not fail before a new user is minted. They look only at the space's own accounts.
var storeChecks = []string{"D032", "D060"}

// Fit runs the doctor, once per [Batch], and fails unless every server passes the required checks. Afterwards, d connects only to
// the servers that passed. accountKeys has the public keys, by name, of the accounts whose streams must be healthy too; it may be nil.
func (d *Dialer) Fit(r FitRequest, accountKeys map[string]string) (*Fitness, error) {
	var results *memo[[3]any, *Fitness] // outside a batch it stays nil, and caches nothing
	if b := d.Env.batch; b != nil {
		results = b.fitness
	}
	ask := func() (*Fitness, error) { return d.AskDoctor(r, accountKeys) }
	checksHealth := accountKeys != nil
	found, err := results.get([3]any{d.contract, d.topology, checksHealth}, ask)
	if err != nil {
		return nil, err
	}
	f := *found // a copy, because other spaces of the batch share the result
	f.dialer = d
	if skipped := f.survey == nil; skipped {
		return &f, nil
	}
	d.fitIDs = serverIDs(f.servers)
	return &f, f.refuseUnhealthy(accountKeys)
}

// refuseUnhealthy fails if a server reports a fault in the accounts' streams, or if such a stream has no leader.
func (f *Fitness) refuseUnhealthy(accountKeys map[string]string) error {
	if accountKeys == nil {
		return nil
	}
	report := doctor.Report{Checks: f.survey.faults(accountKeys)}
	for _, at := range slices.SortedFunc(maps.Keys(f.diverged), func(a, b [2]string) int { return slices.Compare(a[:], b[:]) }) {
		report.Checks = append(report.Checks, doctor.Result{ID: storeChecks[0], Title: "stream replicas", Status: doctor.Fail, Object: "stream " + at[1],
			Got: "its replicas differ: " + f.diverged[at], Want: "the same messages in every replica", Hint: "cotalctl doctor shows the repair"})
	}
	if len(report.Checks) == 0 {
		return nil
	}
	if err := f.dialer.Env.printChecks(report, ""); err != nil {
		return err
	}
	return exit.Refused(fmt.Errorf("the stores of space %s are not healthy, and nothing was written", f.dialer.space),
		"fix that, or skip the checks with --skip-doctor REASON, which is logged; a renewal with --key is not stopped")
}

// AskDoctor does the work of [Dialer.Fit] without the batch's cache, and collects the streams' health without judging it. It fails if a server
// is too old, has a wrong clock or does not pass a required check. It may renew the system credentials in order to log in.
func (d *Dialer) AskDoctor(r FitRequest, accountKeys map[string]string) (*Fitness, error) {
	f := &Fitness{dialer: d, entry: keydir.LogEntry{Command: r.Command, Server: LoggedURLs(d.url)}}
	if r.SkipDoctor != "" {
		f.entry.Event, f.entry.Reason, f.entry.Skipped = keydir.LogSkipDoctor, strings.TrimSpace(r.SkipDoctor), gateChecksOf(d.contract)
		fmt.Fprintf(d.Env.Notes, "cotalctl: warning: the servers were not checked: --skip-doctor %q\n", f.entry.Reason)
		return f, nil
	}
	var err error
	if f.floors, err = FloorsFor(d.Dir.Path(), d.contract, d.topology); err != nil {
		return nil, err
	}
	var health *doctor.HealthOptions
	if checksHealth := accountKeys != nil; checksHealth { // the doctor's credential may first need the permission for HEALTHZ
		RenewDoctor(d.Env, Request{Dir: d.Dir.Path(), Server: d.url, Options: d.opts, Timeout: d.Timeout}, d.contract)
		health = &doctor.HealthOptions{}
		if d.Env.batch == nil { // a batch asks once, for all its spaces
			health.Accounts = sorted.Values(accountKeys)
		}
	}
	nc, err := d.Doctor("; or skip the checks with --skip-doctor REASON")
	if err != nil {
		return nil, err
	}
	defer nc.Close()
	if err := connect.CheckVersion(nc.ConnectedServerVersion(), d.contract.Broker.Floor); err != nil {
		return nil, err
	}
	if f.survey, err = Consult(d.Env, nc, doctor.Options{Timeout: r.Wait, Servers: r.Servers, Clusters: r.Cluster, Health: health}); err != nil {
		return nil, err
	}
	report := f.survey.Judge(f.floors)
	f.notePassed(report)
	if err := clocksAgree(report); err != nil {
		return nil, err
	}
	if err := d.Env.refuseUnfit(withoutNeededListeners(LoginsOf(d.contract, d.topology, allAccounts), report)); err != nil {
		return nil, err
	}
	f.servers = report.Servers
	d.fitIDs = serverIDs(report.Servers)
	if health != nil && health.Accounts != nil && len(f.servers) > 1 { // no server's own health shows that its replica differs
		beliefs, err := census.Comparison{Conn: nc, Accounts: accountKeys}.Compare(d.Env.Context, census.AgreeTime)
		if err != nil {
			return nil, err
		}
		f.diverged = beliefs.Diverged
	}
	if !d.belongsToSpace() { // the command is a mint; a command with a Space checks resolver_pinned_accounts after its push
		return f, d.checkPinned(nc)
	}
	return f, nil
}

// CheckFitness runs the doctor on the space's broker. An embedded broker is skipped, because it takes its settings from the directory. A
// broker that was already running is checked, because its configuration may be old or edited.
func (s *Space) CheckFitness() (err error) {
	r := s.Request.Fit
	isEmbedded := s.Servers.Broker != nil
	isApply := s.Servers.kind == condition.Apply
	switch {
	case r == nil: // the command does not ask for the doctor
		return nil
	case isEmbedded && (r.Servers > 1 || len(r.Cluster) > 0):
		return exit.Usage(fmt.Errorf("--servers and --cluster need running servers, but no server runs on %s", show.Path(s.Request.Dir)),
			"name a server with --server URL")
	case isEmbedded && s.Info.Replicas > 1 && !isApply: // that broker would reject a stream, or duplicate the cluster's space
		return exit.Usage(fmt.Errorf("space %s needs %d replicas, but no server runs on %s and the embedded broker is a single server",
			s.Name, s.Info.Replicas, show.Path(s.Request.Dir)),
			"name the servers of the cluster with --server URL[,URL…]; cotalctl explain cluster shows how to make one")
	case isEmbedded:
		return nil
	}
	lacksDoctorRole := record.RequireRole(s.Contract, contract.RoleDoctor) != nil
	if lacksDoctorRole && s.Request.Server == "" && r.SkipDoctor == "" {
		return nil // the broker runs on the directory, and the contract has no credential to check it with
	}
	s.Servers.Fitness, err = s.Servers.Fit(*r, nil) // nil: the health of the streams is not checked
	return err
}

// LogFitness logs the doctor's result before the first change of a plan.
func (s *Space) LogFitness(plan *provision.Plan) error {
	if plan.Pending() == 0 || s.logged {
		return nil
	}
	err := s.Servers.Fitness.Record()
	s.logged = err == nil
	return err
}

// survey holds the servers' answers to the doctor.
type survey struct {
	// Only closures refer to the snapshot, so that the importers of this package need not compile the snapshot's generic types.
	Judge  func(doctor.Floors) *doctor.Report           // checks the servers' settings against the minimums; ignores health
	faults func(keys map[string]string) []doctor.Result // the failed storeChecks of some accounts; keys has their public keys by name

	capacities []provision.Capacity
}

func newSurvey(snapshot *doctor.Snapshot, expect doctor.Expect) *survey {
	s := &survey{capacities: CapacitiesOf(snapshot)}
	s.Judge = func(f doctor.Floors) *doctor.Report {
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

// Consult collects the servers' answers for the doctor. It waits while the cluster is forming and its servers cannot be counted yet.
func Consult(env *Env, nc *nats.Conn, o doctor.Options) (*survey, error) {
	o.Timeout, o.Now = cmp.Or(o.Timeout, doctor.DefaultTimeout), env.Now
	expect := doctor.Expect{Servers: o.Servers, Clusters: o.Clusters}
	round := func(o doctor.Options) (*doctor.Snapshot, error) {
		ctx, cancel := context.WithTimeout(env.Context, 2*o.Timeout)
		defer cancel()
		return Gather(ctx, nc, o)
	}
	enough := func(s *doctor.Snapshot) bool {
		namesAccounts := o.Health != nil && len(o.Health.Accounts) > 0 // otherwise an election may be in any account, and is not awaited
		electing := namesAccounts && s.Health.Settling()
		return !electing && doctor.Judge(s, doctor.Floors{}, expect).Complete
	}
	snapshot, err := GatherSettled(env.Context, nc, o, round, enough)
	if err != nil {
		return nil, connect.Explained("gather", err)
	}
	return newSurvey(snapshot, expect), nil
}

// Doctor connects with the directory's doctor credential. The text in otherwise is appended to the hint of any error.
func (d *Dialer) Doctor(otherwise string) (*nats.Conn, error) {
	remedy := "replace the system credentials: cotalctl rotate system --dir " + show.Arg(d.Dir.Path()) + otherwise
	if d.contract.Roles[contract.RoleDoctor] == "" {
		return nil, exit.Failed(fmt.Errorf("contract %s has no profile with the role %s, so the servers cannot be checked",
			d.contract.Name, contract.RoleDoctor), "name one under roles: in its contract.yaml"+otherwise)
	}
	path, err := SystemCreds(d.Dir, d.contract, contract.RoleDoctor)
	if errors.Is(err, keydir.ErrNotFound) {
		return nil, exit.Failed(fmt.Errorf("there is no credential to check the servers with: %w", err), remedy)
	}
	if err != nil {
		return nil, err
	}
	if _, err := credential.Credential(path); err != nil {
		return nil, exit.Failed(err, remedy)
	}
	return d.SystemCreds(path)
}

// refuseUnfit prints the [GateChecks] that did not pass, and then returns an error for them. Other failed checks are only printed, as warnings.
func (e *Env) refuseUnfit(report *doctor.Report) error {
	gate, rest := *report, *report
	gate.Checks, rest.Checks = []doctor.Result{}, []doctor.Result{}
	for _, c := range report.Checks {
		switch {
		case slices.Contains(GateChecks, c.ID):
			gate.Checks = append(gate.Checks, c)
		case c.Status == doctor.Fail:
			rest.Checks = append(rest.Checks, c)
		}
	}
	code := gate.ExitCode()
	allPassed := code == exit.CodeClean
	someFailed := code == exit.CodeFindings // if neither is true, a check could not run
	total := len(gate.Checks)
	countsServers := func(c doctor.Result) bool { return c.ID == GateChecks[0] } // D001: all servers have answered
	if allPassed && !slices.ContainsFunc(gate.Checks, countsServers) {
		return exit.Failed(errors.New("cannot tell whether the servers meet the requirements: no check counted them"), "")
	}
	gate.Checks = slices.DeleteFunc(gate.Checks, func(c doctor.Result) bool { return c.Status == doctor.Pass })
	if err := errors.Join(e.printChecks(gate, ""), e.printChecks(rest, "warning: these checks failed too, but do not stop the command")); err != nil {
		return err
	}
	const hint = "cotalctl doctor shows the same results; fix them, or skip the checks with --skip-doctor REASON, which is logged"
	switch n := gate.Count(doctor.Fail); {
	case allPassed:
		return nil
	case someFailed:
		return exit.Refused(fmt.Errorf("the servers do not meet the requirements: %d of %d checks failed, and nothing was written", n, total), hint)
	}
	return exit.Failed(fmt.Errorf("cannot tell whether the servers meet the requirements: %d of %d checks could not run, and nothing was written",
		gate.Count(doctor.Skip), total), hint)
}

func (e *Env) printChecks(r doctor.Report, title string) error {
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

// notePassed sets f's log entry to say that the servers of a report have passed. It does not write the entry.
func (f *Fitness) notePassed(report *doctor.Report) {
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

// LoggedURLs returns server URLs as the log stores them: without secrets, and of limited length.
func LoggedURLs(urls string) string {
	return truncate(problem.Redact(connect.Redacted(urls)), maxLoggedURLs)
}

// truncate cuts s to at most limit bytes of valid UTF-8.
func truncate(s string, limit int) string {
	if len(s) > limit {
		s = s[:limit]
	}
	return strings.ToValidUTF8(s, "")
}

// CheckConnectSize checks the servers again if cred is larger than the doctor's run assumed, and fails if a server would reject it.
func (f *Fitness) CheckConnectSize(cred *mint.Credential) error {
	if f == nil || f.survey == nil {
		return nil
	}
	line := cred.ConnectBytes("") + f.dialer.contract.Broker.Margin
	if line <= f.floors.ControlLine {
		return nil
	}
	f.floors.ControlLine = line
	report := f.survey.Judge(f.floors)
	f.notePassed(report)
	return f.dialer.Env.refuseUnfit(withoutNeededListeners(LoginsOf(f.dialer.contract, f.dialer.topology, allAccounts), report))
}

// Record writes the log entry. Call it before the change, so that no change goes unlogged.
func (f *Fitness) Record() error {
	if f == nil {
		return nil
	}
	return f.dialer.Dir.AppendLog(f.dialer.space, f.dialer.Env.Now(), f.Entries("")...)
}

// Entries returns the log entry of the doctor's run for the given user, or nothing if f is nil.
func (f *Fitness) Entries(user string) []keydir.LogEntry {
	if f == nil {
		return nil
	}
	f.entry.User = user
	return []keydir.LogEntry{f.entry}
}

// withoutNeededListeners drops the results about listeners that the contract needs. This run of the doctor inspects no accounts, so those
// results could only warn that the listeners are open.
func withoutNeededListeners(needed Logins, report *doctor.Report) *doctor.Report {
	const leafCheck, mqttCheck = "D012", "D013"
	out := *report
	out.Checks = slices.DeleteFunc(slices.Clone(out.Checks), func(r doctor.Result) bool {
		return needed.Leaf && r.ID == leafCheck || needed.MQTT && r.ID == mqttCheck
	})
	return &out
}

// Gather calls [doctor.Gather] with nc's proxy and TLS settings, which the doctor needs to dial the other addresses of --server.
func Gather(ctx context.Context, nc *nats.Conn, o doctor.Options) (*doctor.Snapshot, error) {
	way, err := connect.Way(nc)
	if err != nil {
		return nil, err
	}
	o.TLS, o.Dial = way.TLS, way.Dial
	return doctor.Gather(ctx, nc, o)
}

func serverIDs(servers []doctor.ReportServer) []string {
	ids := []string{} // never nil: a nil Dialer.fitIDs accepts every server
	for _, s := range servers {
		ids = append(ids, s.ID)
	}
	return ids
}
