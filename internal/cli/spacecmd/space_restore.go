package spacecmd

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"filippo.io/age"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/core/space/backup"
	"github.com/cotalctl/cotalctl/internal/core/transfer"
	"github.com/cotalctl/cotalctl/internal/tool/state"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
)

type spaceRestoreCmd struct {
	From     string   `help:"Folder, or s3://BUCKET/PREFIX with endpoint, region and key from the AWS_* variables and files." placeholder:"LOCATION"`
	Identity string   `help:"Private key of a recipient; - is standard input. --plan needs none." placeholder:"FILE"`
	ID       string   `name:"id" help:"The backup. Default: the newest."`
	Operator []string `help:"Refuse a backup that this operator did not sign; repeatable." placeholder:"KEY"`
	Replicas int      `help:"Replicas of every stream and bucket, 1 to 5. Default: as in the backup." placeholder:"N"`
	Yes      bool     `short:"y" help:"Restore without asking."`
	Undo     bool     `help:"Remove what an unfinished restore of the named space has made."`

	Prepare        bool `help:"Only make the directory, so that new stock servers can start on the output of broker config."`
	NoPlacement    bool `help:"Drop the placement of every stream and bucket, for servers with another cluster name or other tags."`
	EndCredentials bool `help:"Revoke all credentials and secrets that were issued before the restore."`

	OperatorKey string `group:"Under your own operator:" type:"path" help:"With --prepare: the seed of one of its signing keys, or its public SSH key if the ssh-agent holds it." placeholder:"FILE"`
	Creds       string `group:"Under your own operator:" type:"path" help:"With --operator-key: a user of its system account." placeholder:"FILE"`
	backupFlags
	flags.AgentFlags
	flags.PlanFlags
	flags.FitFlags
}

func (spaceRestoreCmd) Help() string {
	return app.ExamplesInSpace("cotalctl space key backup.key > backup.pub", "cotalctl space backup main --to backups --recipient backup.pub",
		"cotalctl space restore main --from backups --dir restored --plan",
		"cotalctl space restore main --from backups --dir restored --identity backup.key --yes") + "\n\n" +
		"A missing directory is made. A restore that was interrupted continues when it is run again. " +
		"Exit code 3 for a backup that is damaged or another operator's. See cotalctl explain backup."
}

// restoration is a verified backup and the result of restoring it.
type restoration struct {
	backup.Manifest
	Age      int64              `json:"age_seconds"`
	Others   []string           `json:"other_backups"`
	Actions  []provision.Action `json:"actions"` // empty without --identity
	Restored bool               `json:"restored"`

	reader *backup.Reader
}

func (c *spaceRestoreCmd) check(a *app.App) error {
	joins := c.OperatorKey != ""
	switch {
	case joins && !c.Prepare, c.Creds != "" && !joins:
		return exit.Usage(errors.New("--operator-key needs --prepare, and --creds needs both"), "the restore itself uses the prepared directory")
	case c.Prepare && (c.Undo || c.Plan || c.NamesServers() && !joins):
		return exit.Usage(errors.New("--prepare cannot be used with --undo, --plan or --server"), "it makes the directory before the servers run")
	case c.Undo && (c.Name == "" || c.All || c.Plan):
		return exit.Usage(errors.New("--undo takes the name of one space, and no --plan"), "")
	case c.Undo:
	case c.From == "":
		return exit.Usage(errors.New("--from is missing"), "name the folder or s3://BUCKET/PREFIX that the backup was written to")
	case c.Identity == "" && !c.Plan:
		return exit.Usage(errors.New("--identity is missing"), "name the private key of a recipient; --plan needs none")
	case c.All && a.Given["id"]:
		return exit.Usage(errors.New("--id cannot be used with --all"), "an id names a backup of one space")
	case a.Given["replicas"] && (c.Replicas < 1 || c.Replicas > 5):
		return exit.Usage(fmt.Errorf("--replicas must be 1 to 5, not %d", c.Replicas), "")
	case slices.ContainsFunc(c.Operator, func(key string) bool { return !nkeys.IsValidPublicOperatorKey(key) }):
		return exit.Usage(errors.New("--operator is not the public key of an operator"), "it begins with O, and space backup prints it")
	}
	return c.FitFlags.Check(a)
}

func (c *spaceRestoreCmd) Run(a *app.App) error {
	if err := c.OfferKeys(a, ""); err != nil {
		return err
	}
	return c.Use(a, flags.Need{Access: state.Edits, Plan: c.Plan, Paths: []*string{&c.From, &c.Identity, &c.OperatorKey, &c.Creds}}, c.run)
}

func (c *spaceRestoreCmd) run(a *app.App) error {
	if err := c.check(a); err != nil {
		return err
	}
	servers, err := c.resolve(a, c.FitFlags)
	if err != nil {
		return err
	}
	if c.Undo {
		return c.undo(a, servers)
	}
	var identities []age.Identity
	if c.Identity != "" {
		if identities, err = backup.Identities(a.Ctx, c.Identity, a.ReadFile); err != nil {
			return err
		}
	}
	store, err := backup.Open(c.From)
	if err != nil {
		return err
	}
	names, err := c.choose(store.String(), func() ([]string, error) { return backup.Spaces(a.Ctx, store) })
	if err != nil {
		return err
	}
	failures, found := spaceFailures{Failed: []string{}}, []*restoration{}
	for _, name := range names {
		if r, err := c.find(a, store, name, identities); err == nil {
			found = append(found, r)
		} else if err := failures.add(a, name, err); err != nil {
			return err
		}
	}
	if err := c.confirm(a, found); err != nil {
		return err
	}
	for _, r := range found {
		if err := failures.add(a, r.Space, c.restore(a, servers, r)); err != nil {
			return err
		}
	}
	old := a.Work.RememberedURLs()
	elsewhere := old != "" && servers.URLs != "" && old != connect.Redacted(servers.URLs)
	if elsewhere && !c.Remember && len(failures.Failed) < len(names) {
		app.PrintLines(a.Stderr, "cotalctl: warning: later commands still go to "+old+"; to change that, give one of them --server "+
			show.Arg(connect.Redacted(servers.URLs))+" --remember")
	}
	if c.JSON() {
		_ = app.WriteJSON(a.Stdout, spacesDocument{"cotalctl/space-restore/v1", found, failures.Failed}) // Output.Complete reports a failed write
	}
	return failures.err(len(names), "cannot be restored")
}

// find returns a backup after checking its integrity and its operator. It unlocks the backup if --identity was given.
func (c *spaceRestoreCmd) find(a *app.App, store backup.Store, name string, identities []age.Identity) (*restoration, error) {
	r, err := backup.Find(a.Ctx, store, name, c.ID)
	if err != nil {
		return nil, err
	}
	m := r.Manifest
	if len(c.Operator) > 0 && !slices.Contains(c.Operator, m.Operator) {
		return nil, exit.Refused(fmt.Errorf("backup %s of space %s is signed by operator %s, which --operator does not name", m.ID, name, m.Operator),
			"if that key was never yours, the backup is forged: name an older one with --id")
	}
	if identities != nil {
		if err := r.Unlock(a.Ctx, identities); err != nil {
			return nil, err
		}
	}
	if err := r.Verify(a.Ctx); err != nil {
		return nil, err
	}
	ids, err := backup.List(a.Ctx, store, name)
	slices.Reverse(ids)
	others := slices.DeleteFunc(append([]string{}, ids...), func(id string) bool { return id == m.ID })
	if c.ID == "" {
		if id := backup.BeforeLoss(a.Ctx, store, m, others); id != "" {
			fmt.Fprintf(a.Stderr, "cotalctl: warning: the servers seem to have lost the streams of space %s after backup %s; unless you have restored "+
				"that since, this backup lacks those messages, and --id %[2]s lacks all later ones\n", name, id)
		}
	}
	return &restoration{m, int64(a.Now().Sub(m.Began).Seconds()), others, []provision.Action{}, false, r}, err
}

// confirm lists the backups and, without --plan or --yes, asks before restoring.
func (c *spaceRestoreCmd) confirm(a *app.App, found []*restoration) error {
	if len(found) == 0 || c.Prepare {
		return nil
	}
	var lines []string
	for _, r := range found {
		lines = append(lines, r.lines()...)
	}
	users := "  users revoked and principals retired since then are valid again, unless this directory has their record"
	if c.EndCredentials || slices.ContainsFunc(found, c.resumesEnding) {
		users = "  all credentials and secrets end; principals retired since then are active again, and people among them can log in"
	}
	lines = append(lines, "Everything that happened after the backup is lost:",
		"  later messages, records, keys and principals are gone", users,
		"  messages acknowledged since then are delivered again")
	if !c.JSON() {
		app.PrintLines(a.Stdout, lines...)

	}
	if c.Plan {
		return nil
	}
	c.warnOfOperators(a, found)
	if c.Yes {
		return nil
	}
	return app.AskYes(a, "restore?", lines, !c.JSON())
}

// resumesEnding reports whether an unfinished restore of the space had --end-credentials.
func (c *spaceRestoreCmd) resumesEnding(r *restoration) bool {
	d, _ := record.OpenIfMade(c.Dir) // the restore reports errors
	if d == nil {
		return false
	}
	note, _ := d.Restoring(r.Space)
	return note != nil && note.EndCredentials
}

func (c *spaceRestoreCmd) warnOfOperators(a *app.App, found []*restoration) {
	known := slices.Clone(c.Operator)
	if d, _ := record.OpenIfMade(c.Dir); d != nil {
		known = append(known, d.SignerKey())
	}
	for _, r := range found {
		if !slices.Contains(known, r.Operator) {
			known = append(known, r.Operator)
			fmt.Fprintf(a.Stderr, "cotalctl: warning: operator %s is not this directory's operator, and anyone who can write to the store can "+
				"forge a backup: name the key that you expect with --operator\n", r.Operator)
		}
	}
}

func (r *restoration) lines() []string {
	lines := []string{
		fmt.Sprintf("space %s: backup %s is intact and %s old", r.Space, r.ID, backupAge(time.Duration(r.Age)*time.Second)),
		fmt.Sprintf("  taken at %s, contract %s", r.Began.Format(time.RFC3339), r.Contract),
		"  signed by operator " + r.Operator,
	}
	for _, account := range r.Accounts {
		lines = append(lines, fmt.Sprintf("  account %s: %s", account.Name, backupContents(account)))
	}
	lines = append(lines, keysLeftOut(r.Manifest)...)
	if len(r.Others) > 0 {
		lines = append(lines, "  other backups: "+textfmt.Some(r.Others, 5))
	}
	return lines
}

func backupAge(d time.Duration) string {
	if day := 24 * time.Hour; d >= 2*day {
		return textfmt.Count(int(d/day), "day")
	}
	return d.String()
}

// restore plans the restore and, without --plan, applies it. Without --identity it does nothing, because the backup cannot be read.
func (c *spaceRestoreCmd) restore(a *app.App, servers connect.Servers, r *restoration) error {
	if c.Identity == "" {
		return nil
	}
	req := c.target(a, servers, r.Space)
	start := workspace.Start{Kind: "space", Name: r.Space}
	if !a.Given["dir"] {
		_ = a.Work.CheckFirst(a.Ctx, start) // it only prints a note
	}
	if c.Prepare {
		return c.prepare(a, req, r)
	}
	want := transfer.ImportRequest{Unplaced: c.NoPlacement, Request: req, EndCredentials: c.EndCredentials}
	want.Remembered = servers.URLs != "" && !c.NamesServers()
	change, release, err := transfer.Import(a.Env(), want, r.reader)
	if c.EndCredentials && errors.Is(err, transfer.ErrRestored) {
		return exit.Refused(errors.Unwrap(err), `its credentials still work: end them with cotalctl revoke "*", and secrets with a takeover`)
	}
	if c.All && errors.Is(err, transfer.ErrRestored) { // an earlier run restored this space
		if r.Restored = true; !c.JSON() {
			app.PrintLines(a.Stdout, fmt.Sprintf("space %s %s, and stays as it is", r.Space, transfer.ErrRestored))
		}
		return nil
	}
	if err != nil {
		return err
	}
	defer release()
	r.Actions = append(r.Actions, change.Plan.Actions...)
	if refusal := change.Plan.Refused(); len(refusal) > 0 {
		return &provision.RefusedError{Actions: refusal}
	}
	result := "can be restored into " + show.Path(c.Dir)
	if !c.Plan {
		if err := change.Apply(); err != nil {
			return err
		}
		a.Work.Trace(start)
		r.Restored, result = true, "is restored into "+show.Path(c.Dir)+"; no running server has it yet"
		if told := change.Reached(); len(told) > 0 {
			result = "is restored, and active on " + strings.Join(told, ", ")
		}
	}
	if !c.JSON() {
		app.PrintLines(a.Stdout, "space "+r.Space+" "+result)
	}
	if !c.Plan && !c.All {
		a.NextOnServers(r.Space, change.Reached())
	}
	return nil
}

func (c *spaceRestoreCmd) prepare(a *app.App, req space.Request, r *restoration) error {
	next := "start the servers on the output of cotalctl broker config" + a.Repeat("dir") + ", then run this with --server in place of --prepare, " +
		"or move the space there"
	if c.OperatorKey != "" {
		req.Creds = c.Creds
		req = space.Under(withKeyFile(space.Operator{}, c.OperatorKey), req)
		next = "run this with --remember in place of --prepare, --operator-key and --creds"
	}
	if err := transfer.Prepare(a.Env(), req, r.reader); err != nil || c.JSON() {
		return err
	}
	app.PrintLines(a.Stdout, fmt.Sprintf("%s is ready for space %s, which is not restored yet", show.Path(c.Dir), r.Space), next)
	return nil
}

func (c *spaceRestoreCmd) target(a *app.App, servers connect.Servers, name string) space.Request {
	req := c.request(servers, name)
	req.Replicas, req.PlanOnly, req.Fit = c.Replicas, c.Plan, new(c.Before(a, "space restore", servers))
	req.Shared = a.Work.State != nil
	return req
}

func (c *spaceRestoreCmd) undo(a *app.App, servers connect.Servers) error {
	_, err := transfer.UndoImport(a.Env(), c.target(a, servers, c.Name))
	if errors.Is(err, transfer.ErrNoImport) {
		return exit.Refused(err, "--undo cannot remove a space that is in use")
	}
	if err == nil {
		fmt.Fprintf(a.Stderr, "cotalctl: removed the unfinished restore of space %s\n", c.Name)
	}
	return err
}
