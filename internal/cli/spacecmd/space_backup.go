package spacecmd

import (
	"cmp"
	"errors"
	"fmt"

	"filippo.io/age"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/core/space/backup"
	"github.com/cotalctl/cotalctl/internal/core/transfer"
	"github.com/cotalctl/cotalctl/internal/tool/state"
)

type spaceKeyCmd struct {
	File string `arg:"" help:"New file for the private key."`
}

func (spaceKeyCmd) Help() string {
	return app.Examples("cotalctl space key on-call.key > on-call.pub") + "\n\n" +
		"It is an age key. Keep the file away from the broker: only a restore needs it. Exit code 3 if the file exists."
}

func (c *spaceKeyCmd) Run(a *app.App) error {
	recipient, err := backup.NewIdentity(c.File)
	if err == nil {
		fmt.Fprintln(a.Stdout, recipient)
		a.Next("cotalctl space backup --all --to FOLDER --recipient %s", recipient)
	}
	return err
}

// backupFlags are shared by backup and restore. There is no --offline, because the streams are on the servers.
type backupFlags struct {
	Name string `arg:"" optional:"" help:"Space. Default: the only one."`
	All  bool   `help:"Every space. One that fails does not stop the others."`
	flags.DirFlag
	//lint:ignore SA5008 kong reads each set
	flags.OwnServerFlags `set:"server_help=Server URLs. Default: the broker that runs on the directory, else those that it remembers, else an embedded one." set:"timeout=30s" set:"timeout_help=Longest wait for a server. Default: 30s."`
}

// resolve returns the servers that have the streams.
func (f backupFlags) resolve(a *app.App, fit flags.FitFlags) (connect.Servers, error) {
	ask := f.AskAll(fit.Servers, fit.Cluster)
	ask.Embeds = true
	return a.Work.Servers(a.Ctx, ask)
}

func (f backupFlags) request(servers connect.Servers, name string) space.Request {
	req := space.On(servers, f.Dir, name)
	return req
}

// choose returns the space that the flags name, or else those that list returns. place tells error messages where the spaces were sought.
func (f backupFlags) choose(place string, list func() ([]string, error)) ([]string, error) {
	switch {
	case f.Name != "" && f.All:
		return nil, exit.Usage(errors.New("give the name of a space or --all, not both"), "")
	case f.Name != "":
		return []string{f.Name}, nil
	}
	names, err := list()
	switch {
	case err != nil:
		return nil, err
	case len(names) == 0:
		return nil, exit.Failed(fmt.Errorf("%s has no space", place), "check the location")
	case len(names) > 1 && !f.All:
		return nil, exit.Usage(fmt.Errorf("%s has the spaces %s", place, textfmt.Some(names, 10)), "name one, or add --all")
	}
	return names, nil
}

// spacesDocument is the JSON form of a backup or restore.
type spacesDocument struct {
	Schema  string   `json:"schema"`
	Backups any      `json:"backups"`
	Failed  []string `json:"failed"` // names of spaces
}

// spaceFailures collects the spaces that failed in a run over several.
type spaceFailures struct {
	Failed []string
	code   int
}

// add prints and records the error of a space, if any. It returns an error only after an interruption.
func (f *spaceFailures) add(a *app.App, name string, err error) error {
	if err == nil {
		return nil
	}
	if a.Ctx.Err() == nil {
		f.Failed, f.code = append(f.Failed, name), max(f.code, a.Report(err))
	}
	return a.Ctx.Err()
}

func (f *spaceFailures) err(of int, what string) error {
	switch {
	case len(f.Failed) == 0:
		return nil
	case of == 1:
		return &exit.Error{Code: f.code}
	}
	return &exit.Error{Code: f.code, Err: fmt.Errorf("%d of %d spaces %s: %s", len(f.Failed), of, what, textfmt.Some(f.Failed, 10))}
}

type spaceBackupCmd struct {
	To        string   `required:"" help:"Folder, or s3://BUCKET/PREFIX with endpoint, region and key from the AWS_* variables and files." placeholder:"LOCATION"`
	Recipient []string `required:"" sep:"none" help:"Who can restore: an age or SSH public key, or a file of them; repeatable." placeholder:"KEY|FILE"`
	Keep      int      `help:"After a backup has succeeded, delete all but the newest N that this operator made of the space." placeholder:"N"`
	backupFlags
	flags.OutputFlag
}

func (spaceBackupCmd) Help() string {
	return app.ExamplesInSpace("cotalctl space key daily.key > daily.pub", "cotalctl space backup --all --to daily --recipient daily.pub --keep "+
		"7") + "\n\n" +
		"Clients go on working meanwhile. Keys and messages are encrypted; names and counts are not. See cotalctl explain backup."
}

// madeBackup is the JSON form of a backup that was written.
type madeBackup struct {
	backup.Manifest
	Dropped []string `json:"dropped"`
}

func (c *spaceBackupCmd) Run(a *app.App) error {
	return c.Use(a, flags.Need{Access: state.Reads, Paths: flags.Each(c.Recipient, &c.To)}, c.run)
}

func (c *spaceBackupCmd) run(a *app.App) error {
	if a.Given["keep"] && c.Keep < 1 {
		return exit.Usage(fmt.Errorf("--keep must be at least 1, not %d", c.Keep), "without --keep no backup is deleted")
	}
	servers, err := c.resolve(a, flags.FitFlags{})
	if err != nil {
		return err
	}
	recipients, err := backup.Recipients(a.Ctx, c.Recipient, a.ReadFile)
	if err != nil {
		return err
	}
	names, err := c.choose(show.Name(c.Dir), func() ([]string, error) { return c.spacesHere(a) })
	if err != nil {
		return err
	}
	store, err := backup.Open(c.To)
	if err == nil { // report an unreachable store once, before any server is contacted
		_, err = backup.List(a.Ctx, store, names[0])
	}
	if err != nil {
		return err
	}
	failures, all := spaceFailures{Failed: []string{}}, []*madeBackup{}
	for _, name := range names {
		made, err := c.backUp(a, c.request(servers, name), store, recipients)
		if err == nil {
			all, err = append(all, made), c.conclude(a, store, made)
		}
		if err := failures.add(a, name, err); err != nil {
			return err
		}
	}
	if c.JSON() {
		_ = app.WriteJSON(a.Stdout, spacesDocument{"cotalctl/space-backup/v1", all, failures.Failed}) // Output.Complete reports a failed write
	}
	if err := failures.err(len(names), "failed"); err != nil {
		return err
	}
	a.Next("to check the backup, run cotalctl space restore %s --from %s --plan", cmp.Or(c.Name, "--all"), show.Arg(c.To))
	return nil
}

// spacesHere lists the spaces of the directory. With --all it skips those marked as away, such as after a move.
func (c *spaceBackupCmd) spacesHere(a *app.App) (names []string, err error) {
	d, err := keydir.OpenRecords(c.Dir)
	if err != nil {
		return nil, record.NoDir(c.Dir, err)
	}
	all, err := d.Spaces()
	for _, name := range all {
		if info, _ := d.Space(name); c.All && info.Away != "" {
			app.PrintLines(a.Stderr, fmt.Sprintf("cotalctl: warning: space %s is left out: %s", name, info.Away))
		} else {
			names = append(names, name)
		}
	}
	if len(all) > 0 && len(names) == 0 {
		return nil, exit.Failed(fmt.Errorf("every space of %s is left out", show.Path(c.Dir)), "finish its restore or move first")
	}
	return names, err
}

func (c *spaceBackupCmd) backUp(a *app.App, req space.Request, store backup.Store, recipients []age.Recipient) (*madeBackup, error) {
	req.Shared = a.Work.State != nil
	s, err := space.Open(a.Env(), req, space.ToBackUp)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	w, err := backup.Create(a.Ctx, store, req.Name, a.Now(), recipients)
	if err != nil {
		return nil, err
	}
	defer w.Abort()
	_, err = transfer.Export(s, w)
	return &madeBackup{w.Manifest, []string{}}, err
}

// conclude prints a summary of the new backup. With --keep it then deletes the older backups beyond that number.
func (c *spaceBackupCmd) conclude(a *app.App, store backup.Store, made *madeBackup) error {
	if !c.JSON() {
		app.PrintLines(a.Stdout, fmt.Sprintf("space %s: backup %s in %s", made.Space, made.ID, store),
			"  "+backupContents(made.Accounts...), "  signed by operator "+made.Operator)
		app.PrintLines(a.Stdout, keysLeftOut(made.Manifest)...)
	}
	if c.Keep == 0 {
		return nil
	}
	dropped, err := backup.Prune(a.Ctx, store, made.Manifest, c.Keep, func(id string) {
		fmt.Fprintf(a.Stderr, "cotalctl: warning: backup %s of space %s is kept, because the servers seem to have lost its streams afterwards; "+
			"restore it with --id, or delete it yourself\n", id, made.Space)
	})
	made.Dropped = append(made.Dropped, dropped...)
	if len(dropped) > 0 && !c.JSON() {
		app.PrintLines(a.Stdout, "  dropped "+textfmt.Some(dropped, 3))
	}
	if err != nil {
		return fmt.Errorf("space %s is backed up, but its old backups were not all deleted: %w", made.Space, err)
	}
	return nil
}

// keysLeftOut returns a line for each key that stays in an ssh-agent.
func keysLeftOut(m backup.Manifest) (lines []string) {
	for _, key := range m.InAgent {
		lines = append(lines, fmt.Sprintf("  not in the backup: %s, which is %s in the ssh-agent", key.Role, key.Fingerprint))
	}
	return lines
}

func backupContents(accounts ...backup.Account) string {
	var streams, durables int
	var messages, bytes uint64
	for _, account := range accounts {
		for _, s := range account.Streams {
			streams, durables, messages, bytes = streams+1, durables+s.Durables, messages+s.Messages, bytes+s.Bytes
		}
	}
	return fmt.Sprintf("%s, %s in %s, %s",
		textfmt.Count(streams, "stream"), textfmt.Count(messages, "message"), textfmt.Count(bytes, "byte"), textfmt.Count(durables, "durable"))
}
