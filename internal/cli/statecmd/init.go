package statecmd

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/tool/state"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
)

// uploadedSuffix is added to the name of a folder whose content is now in the state.
const uploadedSuffix = ".uploaded"

type initCmd struct {
	Location  string   `arg:"" help:"git:REMOTE for its branch cotalctl-state, git:REMOTE#BRANCH, s3://BUCKET/KEY or k8s://NAMESPACE/NAME."`
	Recipient []string `required:"" sep:"none" help:"Who can open the state: an age or SSH public key, or a file of them; repeatable." placeholder:"KEY|FILE"`
	Dir       string   `default:"./.cotal" help:"The file to write. A space directory at this path is uploaded, and renamed. Default: ./.cotal." type:"path" placeholder:"PATH"`
	Out       string   `default:"creds" help:"Where apply has written the credentials of listed users, which are uploaded too. Default: creds." placeholder:"DIR"`
	Conf      string   `group:"Other targets:" type:"path" help:"Upload what apply keeps for this nats-server configuration." placeholder:"FILE"`
	flags.NSCFlags
	flags.AgentFlags
}

func (initCmd) Help() string {
	return "Afterwards the other commands work as before, with a private key in COTALCTL_IDENTITY. See cotalctl explain team.\n\n" +
		app.Examples("cotalctl space key ~/ci.key > ci.pub", "cotalctl state init git:origin --recipient ci.pub")
}

// upload is a target on its way into a state.
type upload struct {
	fill  func(*state.Session) error
	while func(upload func() error) error // keeps other commands out; may be nil
	home  string                          // the target's records
	aside string                          // a folder that must no longer be used, or ""
	note  string
}

func (c *initCmd) Run(a *app.App) error {
	p := &state.Pointer{Path: c.Dir, Location: c.Location}
	if p.String() != c.Location {
		return exit.Usage(errors.New("the location has a login, and would be committed with it"), "name a remote instead, as in git:origin")
	}
	recipients, err := readRecipients(a, c.Recipient)
	if err != nil {
		return err
	}
	if err := c.OfferKeys(a, ""); err != nil {
		return err
	}
	u, err := c.source(a, p)
	if err != nil {
		return err
	}
	if _, err := os.Lstat(u.aside + uploadedSuffix); err == nil && u.aside != "" {
		return exit.Refused(fmt.Errorf("%s exists", show.Path(u.aside+uploadedSuffix)), "move it away")
	}
	staged := *p // written before the state exists, so that a path that cannot be written stops the run
	staged.Path += ".new"
	if err := staged.Write(); err != nil {
		return err
	}
	defer os.Remove(staged.Path)
	create := func() error {
		return staged.Create(a.Ctx, recipients, func(s *state.Session) error { return cmp.Or(u.fill(s), c.importCredentials(a, s, u.home)) })
	}
	if u.while == nil {
		err = create()
	} else {
		err = u.while(create)
	}
	if err != nil {
		return err
	}
	if err = staged.Write(); err == nil && u.aside != "" {
		err = files.Rename(u.aside, u.aside+uploadedSuffix)
		u.note = "delete " + show.Path(u.aside+uploadedSuffix) + " once the state works: it has secrets in the clear, and is now out of date"
	}
	if err == nil {
		err = files.Rename(staged.Path, p.Path)
	}
	if err != nil {
		return err
	}
	app.PrintLines(a.Stdout, fmt.Sprintf("%s: the state is at %s", show.Path(p.Path), p))
	if u.note != "" {
		app.PrintLines(a.Stderr, "cotalctl: note: "+u.note)
	}
	a.Next("commit %s, and set %s to a recipient's private key or its file", show.Arg(p.Path), state.IdentityVariable)
	return nil
}

// source finds the target that the flags name, and adds it to the pointer.
func (c *initCmd) source(a *app.App, p *state.Pointer) (u upload, err error) {
	info, absent := os.Lstat(c.Dir)
	switch {
	case c.Conf != "" && c.Nsc != "" || c.Nsc == "" && c.NscStore+c.NscKeys != "":
		return u, exit.Usage(errors.New("a state has one target"), "give --conf FILE, --nsc ACCOUNT, or neither for a space directory")
	case absent == nil && (!info.IsDir() || c.Conf+c.Nsc != ""):
		return u, exit.Refused(fmt.Errorf("%s exists", show.Path(c.Dir)), "to make a second state, name another file with --dir")
	case !a.Agent.Empty() && (absent == nil || c.Conf+c.Nsc != ""):
		return u, exit.Usage(errors.New("the flags for an ssh-agent are only for a new space directory"),
			"the keys of one that exists get there by rotation: see cotalctl explain signers")
	case c.Conf != "":
		return c.ofConfiguration(p)
	case c.Nsc != "":
		return c.ofStore(p)
	case absent != nil && a.Given["out"]:
		return u, exit.Usage(fmt.Errorf("--out names the credentials of %s, which does not exist", show.Path(c.Dir)), "name the space directory with --dir")
	case absent != nil:
		return upload{fill: func(s *state.Session) error { return space.MakeDir(a.Env(), s.Path(state.Dir)) }}, nil
	}
	u = upload{home: record.Home(c.Dir), aside: c.Dir}
	u.fill = func(s *state.Session) error { return s.Import(c.Dir, state.Dir, nil) }
	u.while = func(upload func() error) error { return space.WhilePortable(a.Env(), c.Dir, upload) }
	return u, nil
}

func (c *initCmd) ofConfiguration(p *state.Pointer) (u upload, err error) {
	if _, err := os.Stat(c.Conf); err != nil {
		return u, err
	}
	rel, err := filepath.Rel(filepath.Dir(p.Path), c.Conf)
	p.Conf, u.home, u.fill = filepath.ToSlash(rel), workspace.Local(c.Dir).Configuration(c.Conf).Home(), func(*state.Session) error { return nil }
	if _, absent := os.Stat(u.home); absent == nil {
		u.aside, u.fill = u.home, func(s *state.Session) error { return s.Import(u.home, state.Records, nil) }
	}
	return u, err
}

// ofStore takes one operator, and only those seeds of the key store that its JWTs name.
func (c *initCmd) ofStore(p *state.Pointer) (u upload, err error) {
	store, err := c.Or("").Search().Find(c.Nsc)
	if err != nil {
		return u, err
	}
	operator := filepath.Base(store.Dir)
	p.Nsc, u.home = operator+"/"+store.Account, store.Home()
	u.note = "the store in " + show.Path(store.Dir) + " is now out of date; run nsc as cotalctl state run -- nsc …"
	u.fill = func(s *state.Session) error {
		named, err := store.NamedKeys()
		return cmp.Or(err, s.Import(store.Dir, path.Join(state.NscStores, operator), nil), s.Import(store.Keys, state.NscKeys, func(name string) bool {
			return named[strings.TrimSuffix(path.Base(name), ".nk")] || strings.HasPrefix(name, path.Join(state.NscKeys, "creds", operator)+"/")
		}))
	}
	return u, nil
}

// importCredentials uploads the files of listed users. apply would renew a missing JWT, and cannot make a missing nkey again.
func (c *initCmd) importCredentials(a *app.App, s *state.Session, home string) error {
	if home == "" {
		return nil
	}
	names, err := target.Policies(home)
	for _, name := range names {
		policy, err := target.State{Home: home, Policy: name}.Applied()
		if err != nil {
			return err
		}
		folder, listed, found := path.Join(state.Out, name), map[string]bool{}, 0
		for _, u := range policy.Users {
			for _, extension := range []string{".creds", ".jwt", ".nk", ".password"} {
				if _, err := os.Stat(filepath.Join(c.Out, u.Name+extension)); err == nil {
					listed[path.Join(folder, u.Name+extension)] = true
					found++
				}
			}
		}
		lack := fmt.Sprintf("%s has the files of %d of the %d listed users of policy %s", show.Path(c.Out), found, len(policy.Users), name)
		if found == 0 && len(policy.Users) > 0 && !a.Given["out"] {
			return exit.Usage(errors.New(lack), "name their folder with --out DIR; if the files are gone, --out creds goes on without them")
		} else if found < len(policy.Users) {
			app.PrintLines(a.Stderr, "cotalctl: warning: "+lack+"; the others may need apply --renew")
		}
		if found > 0 {
			if err := cmp.Or(target.Out(s.Path(folder)).Prepare(), s.Import(c.Out, folder, func(file string) bool { return listed[file] })); err != nil {
				return err
			}
		}
	}
	return err
}
