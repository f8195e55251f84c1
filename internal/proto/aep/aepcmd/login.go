package aepcmd

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	yamledit "github.com/cotalctl/cotalctl/internal/base/yamledit"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/internal/login/loader"
	"github.com/cotalctl/cotalctl/internal/proto/aep/aepd"
	"github.com/cotalctl/cotalctl/wire/aep"
)

type aepLoginCmd struct {
	Add    aepLoginAddCmd    `cmd:"" next:"aep hook,aep tail" help:"Add a login to the logins file, and write its token."`
	Remove aepLoginRemoveCmd `cmd:"" next:"aep login list" help:"Remove a login from the logins file, which closes its streams."`
	List   aepLoginListCmd   `cmd:"" next:"aep login add,aep login remove" help:"Show the static logins of the logins file."`
}

type aepLoginsFlags struct {
	Logins string `default:"logins.yaml" help:"Logins file. Default: ${default}." placeholder:"FILE"`
	flags.DirFlag
}

func (f aepLoginsFlags) read() (text []byte, rules *login.Rules, err error) {
	if text, err = issuer.ReadFile(f.Logins); err != nil {
		return nil, nil, exit.Failed(err, "cotalctl aep serve writes the first one; --logins names another")
	}
	if rules, err = f.parse(text); err != nil {
		return nil, nil, err
	}
	return text, rules, aepd.CheckContract(rules.Contract)
}

func (f aepLoginsFlags) parse(text []byte) (*login.Rules, error) {
	return loader.Parse(f.Logins, text, loader.Options{Dir: f.Dir})
}

// save writes the logins file. It then waits for running instances to reload it, so that a script can use the change at once.
func (f aepLoginsFlags) save(a *app.App, old, text []byte) error {
	if raw, err := os.ReadFile(f.Logins); err == nil { // old is decoded text, but Save compares raw bytes (BOM, UTF-16)
		if decoded, err := source.Text(f.Logins, raw); err == nil && bytes.Equal(decoded, old) {
			old = raw
		}
	}
	if err := yamledit.Save(f.Logins, old, text); err != nil {
		return exit.Failed(fmt.Errorf("%s: %w", show.Path(f.Logins), err), "the file was not changed: run the command again")
	}
	if dir, err := keydir.OpenRecords(f.Dir); err == nil && dir.Announced(a.Ctx) != nil {
		defer retry.Mention(a.Ctx, "the endpoint to load the logins file")()
		time.Sleep(3 * aepd.WatchInterval)
	}
	return nil
}

func (f aepLoginsFlags) byHand(err error) error {
	return exit.Failed(fmt.Errorf("%s: %w", show.Path(f.Logins), err), "edit it by hand: see cotalctl explain aep/serve#logins")
}

type aepLoginAddCmd struct {
	Name      string   `arg:"" help:"Name of the login, which is its party in subjects."`
	As        string   `required:"" enum:"emitter,consumer,controller" help:"An emitter sends events, a consumer sees them, a controller also sends commands." placeholder:"PROFILE"`
	Capture   string   `default:"redacted" enum:"metadata,redacted,full" help:"Highest capture level that it sends or sees: metadata, redacted or full. Default: ${default}." placeholder:"LEVEL"`
	Party     []string `help:"See and command only this party; repeatable. Default: all parties." placeholder:"NAME"`
	May       []string `enum:"respond,cancel,pause,resume,rules,any" help:"Commands of a controller: respond, cancel, pause, resume, rules. Default: any." placeholder:"VERB"`
	Emit      bool     `help:"The controller also sends events."`
	TokenFile string   `name:"out" aliases:"token-file" help:"Where the token goes; - is standard output. Default: NAME.token beside the logins file." placeholder:"FILE"`
	aepLoginsFlags
}

func (aepLoginAddCmd) Help() string {
	return "The logins file gets only the token's hash, so the token cannot be shown again.\n\n" +
		app.Examples("cotalctl aep login add laptop --as emitter", "cotalctl aep login add on-call --as controller --party laptop --may respond")
}

func (c *aepLoginAddCmd) Validate() error {
	switch {
	case c.As != "controller" && (c.Emit || len(c.May) > 0):
		return errors.New("--may and --emit are for a controller")
	case c.As == "emitter" && len(c.Party) > 0:
		return errors.New("--party is for a consumer or controller: an emitter sends only its own events")
	}
	return nil
}

func (c *aepLoginAddCmd) Run(a *app.App) error {
	old, rules, err := c.read()
	if err != nil {
		return err
	}
	l, err := c.login(rules)
	if err != nil {
		return err
	}
	text, token, err := l.AddTo(old)
	if err != nil {
		return c.byHand(err)
	}
	if err := c.admits(a, text, l); err != nil {
		return err
	}
	path := cmp.Or(c.TokenFile, tokenFileOf(c.Logins, c.Name))
	if path != "-" {
		if err := writeToken(path, token, rules); err != nil {
			return err
		}
	}
	if err := c.save(a, old, text); err != nil {
		return err
	}
	if path == "-" {
		fmt.Fprintln(a.Stdout, token)
	} else {
		app.PrintLines(a.Stdout, fmt.Sprintf("%s has the token of %s %s", show.Path(path), c.As, c.Name))
	}
	for _, party := range l.Parties {
		if party != l.Name && !aepd.HasParty(rules, party, a.Now()) {
			printNote(a, fmt.Errorf("warning: --party %s: no static login of the file has this party; see cotalctl aep login list", party))
		}
	}
	app.PrintLines(a.Stderr, fmt.Sprintf("cotalctl: an instance that reads %s accepts the login within a second", show.Path(c.Logins)))
	switch {
	case path == "-":
	case c.As == "emitter":
		a.Next("cotalctl aep hook claude-code --settings --token-file %s", show.Arg(path))
	default:
		a.Next("cotalctl aep tail --token-file %s", show.Arg(path))
	}
	return nil
}

func (c *aepLoginAddCmd) login(rules *login.Rules) (l aepd.NewLogin, err error) {
	for _, name := range append([]string{c.Name}, c.Party...) {
		if bad := compile.CheckGrammar(rules.Contract.Grammars["party"], name); bad != nil {
			return l, exit.Usage(fmt.Errorf("the name %q must be %s", name, bad.Want), "")
		}
	}
	if _, taken := aepd.FindBearer(rules, c.Name); taken {
		return l, exit.Refused(fmt.Errorf("%s has a login %s already", show.Path(c.Logins), c.Name),
			"for a new token, first run cotalctl aep login remove "+show.Word(c.Name))
	}
	l = aepd.NewLogin{Name: c.Name, Profile: c.As, Parties: slices.Compact(slices.Sorted(slices.Values(c.Party))),
		Verbs: slices.Compact(slices.Sorted(slices.Values(c.May))), Emits: c.Emit}
	if len(l.Verbs) == 0 {
		l.Verbs = []string{"any"}
	}
	l.Capture, err = aep.ParseCapture(c.Capture)
	return l, err
}

// admits checks that in the edited file the new login matches its own rule, and not an earlier one.
func (c *aepLoginAddCmd) admits(a *app.App, text []byte, l aepd.NewLogin) error {
	rules, err := c.parse(text)
	if err != nil {
		return err
	}
	who, _ := aepd.FindBearer(rules, l.Name)
	g, err := aepd.DryRun(rules, who, a.Now())
	if err == nil && g.Rule.ID != l.RuleID() {
		err = fmt.Errorf("%s: rule %s comes first and would match", g.Rule.Pos, g.Rule.ID)
	}
	if err != nil {
		return exit.Refused(fmt.Errorf("login %s: %w", l.Name, err), "choose another name or fewer parties, or edit the file by hand")
	}
	return nil
}

func tokenFileOf(logins, name string) string {
	return filepath.Join(filepath.Dir(logins), name+".token")
}

// writeToken writes a token file. It overwrites only a file with an AEP token that the rules no longer list. rules may be nil.
func writeToken(path, token string, rules *login.Rules) error {
	switch had, err := source.ReadFile(path); {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return err
	case !strings.HasPrefix(string(had), aepd.TokenPrefix) || knowsToken(rules, strings.TrimSpace(string(had))):
		return exit.Refused(fmt.Errorf("%s exists, and would be overwritten", show.Path(path)), "move it away first")
	}
	return files.Replace(path, []byte(token+"\n"))
}

func knowsToken(rules *login.Rules, token string) bool {
	hash := sha256.Sum256([]byte(token))
	return rules != nil && slices.ContainsFunc(rules.Issuers, func(issuer identity.Issuer) bool {
		return slices.ContainsFunc(issuer.Bearers, func(b identity.Bearer) bool { return b.SHA256 == hash })
	})
}

type aepLoginRemoveCmd struct {
	Name string `arg:"" help:"Name of the login."`
	aepLoginsFlags
}

func (aepLoginRemoveCmd) Help() string {
	return "Its events stay. Native credentials of that party are not touched: revoke those with cotalctl revoke.\n\n" +
		app.Examples("cotalctl aep login remove laptop")
}

func (c *aepLoginRemoveCmd) Run(a *app.App) error {
	old, rules, err := c.read()
	if err != nil {
		return err
	}
	if _, ok := aepd.FindBearer(rules, c.Name); !ok {
		return exit.Refused(fmt.Errorf("%s has no login %q", show.Path(c.Logins), c.Name), "cotalctl aep login list")
	}
	text, err := aepd.RemoveLogin(old, rules, c.Name)
	if err != nil {
		return c.byHand(err)
	}
	if _, err := c.parse(text); err != nil { // running instances would keep the old rules, including this login
		return exit.Refused(fmt.Errorf("without %s the file would not load: %w", c.Name, err), "edit it by hand")
	}
	if err := c.save(a, old, text); err != nil {
		return err
	}
	app.PrintLines(a.Stdout, fmt.Sprintf("%s is removed from %s", c.Name, show.Path(c.Logins)))
	fmt.Fprintln(a.Stderr, "cotalctl: an instance that reads this file disconnects the login within a second; update any copies of the file")
	return nil
}

type aepLoginListCmd struct {
	aepLoginsFlags
	flags.OutputFlag
}

func (aepLoginListCmd) Help() string {
	return "It reads only the file. cotalctl login list shows who is connected.\n\n" + app.Examples("cotalctl aep login list")
}

func (c *aepLoginListCmd) Run(a *app.App) error {
	_, rules, err := c.read()
	if err != nil {
		return err
	}
	list := aepd.ListLogins(rules, a.Now())
	if c.JSON() {
		return app.WriteJSON(a.Stdout, map[string]any{"schema": "cotalctl/aep-login-list/v1", "logins": list})
	}
	table := tabwriter.NewWriter(a.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "NAME\tAS\tEMITS\tSEES\tCOMMANDS")
	cell := func(texts []string) string { return cmp.Or(strings.Join(texts, "; "), "-") }
	for _, l := range list {
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\n", l.Name, cmp.Or(l.Profile, "refused: "+l.Refused), cell(l.Emits), cell(l.Sees), cell(l.Commands))
	}
	return table.Flush()
}
