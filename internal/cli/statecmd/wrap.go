package statecmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/tool/state"
)

// use says how a command works with a shared state.
type use struct {
	access  state.Access
	servers bool // --server names the target's own servers, so a remembered connection applies
	policy  bool // it only reads files, and needs no state if they include a policy
	mints   int  // how many credentials it adds, if that is known before it runs
}

var (
	edits  = use{access: state.Edits, servers: true}
	checks = use{access: state.Reads, servers: true}
	reads  = use{access: state.Plans, policy: true}
)

// uses has the commands with --dir that can work on a shared state, by their first word or by their first two. The others run for long, or
// need a broker's stores or a plane.
var uses = map[string]use{
	"apply": edits, "revoke": edits, "rotate": edits, "provision": edits, "deprovision": edits, "callout provision": edits,
	"space restore": edits, "cutover delete": edits, "batch": {access: state.Owns, servers: true},
	"mint": {access: state.Edits, mints: 1}, "broker config": {access: state.Edits},
	"doctor": checks, "space backup": checks, "cutover plan": checks, "callout verify": checks, "login": checks,
	"matrix": reads, "audit": reads, "compile": reads, "probe": reads, "explain": reads, "who-can": reads, "users": reads, "diff": reads,
	"report": reads, "callout check": reads, "callout explain": reads, "cutover check": reads,
}

// command is a parsed command line. Its flags can be changed before it runs.
type command struct {
	*kong.Context
	a    *app.App
	name string // its first two words
	use
	known bool // it is in uses
}

// flag returns the value of a string flag, which is not valid if the command has no such flag.
func (c command) flag(name string) reflect.Value {
	for _, f := range c.Selected().Flags {
		if f.Name == name && f.Target.Kind() == reflect.String {
			return f.Target
		}
	}
	return reflect.Value{}
}

func (c command) has(name string) bool { return c.flag(name).IsValid() }

func (c command) get(name string) string {
	if !c.has(name) {
		return ""
	}
	return c.flag(name).String()
}

func (c command) set(name, value string) {
	if c.has(name) {
		c.flag(name).SetString(value)
	}
}

// on reports whether a boolean flag is true.
func (c command) on(name string) bool {
	return slices.ContainsFunc(c.Selected().Flags, func(f *kong.Flag) bool { return f.Name == name && f.IsBool() && f.Target.Bool() })
}

// texts returns the strings that the command line gives, except that of --dir. It copies the lists, so that they may be changed.
func (c command) texts() (all []reflect.Value) {
	for _, p := range c.Path {
		v := p.Positional
		if p.Flag != nil && p.Flag.Name != "dir" {
			v = p.Flag.Value
		}
		switch {
		case v == nil:
		case v.Target.Kind() == reflect.String:
			all = append(all, v.Target)
		case v.Target.Type() == reflect.TypeFor[[]string]() && p.Positional != nil:
			v.Target.Set(reflect.ValueOf(slices.Clone(v.Target.Interface().([]string))))
			for i := range v.Target.Len() {
				all = append(all, v.Target.Index(i))
			}
		}
	}
	return all
}

func (c command) names(match func(string) bool) bool {
	return slices.ContainsFunc(c.texts(), func(v reflect.Value) bool { return match(v.String()) })
}

// Run runs a parsed command. If its --dir is the file of a shared state, the command works on that state. It also completes the command's
// connection.
func Run(a *app.App, parsed *kong.Context) error {
	c := command{Context: parsed, a: a, name: parsed.Selected().Name}
	if parent := parsed.Selected().Parent; parent.Parent != nil {
		c.name = parent.Name + " " + c.name
	}
	first := strings.Fields(parsed.Command())[0]
	if !c.has("dir") || first == "state" {
		return c.Run(a)
	}
	if c.use, c.known = uses[first]; !c.known {
		c.use, c.known = uses[c.name]
	}
	p, err := state.ReadPointer(c.get("dir"))
	switch {
	case err != nil:
		return err
	case p == nil:
		if err := c.checkMeantNew(); err != nil {
			return err
		}
		return c.connected()
	case c.standsAlone(p):
		c.set("dir", filepath.Join(filepath.Dir(p.Path), ".cotal-not-used"))
		return c.connected()
	case !c.known:
		return exit.Refused(fmt.Errorf("%s stands for a shared state, but this command needs a directory that stays on this machine", show.Path(p.Path)),
			"name a plain directory with --dir; for a server, use cotalctl broker config")
	case c.on("watch"):
		return exit.Refused(fmt.Errorf("%s stands for a shared state, which --watch would not see change", show.Path(p.Path)), "run it from a timer instead")
	case !p.HoldsDir() && !c.has("conf") && c.access >= state.Edits:
		return exit.Usage(fmt.Errorf("the state of %s is no space directory, which this command needs", show.Path(p.Path)),
			"apply manages such a state: change users: in the policy, and run cotalctl apply; to replace a credential, add --renew NAME")
	}
	return c.shared(p)
}

// checkMeantNew refuses to make a new operator where a shared state was probably meant: in the wrong folder, or with a mistyped --dir.
func (c command) checkMeantNew() error {
	if _, err := os.Stat(c.get("dir")); err == nil || c.access < state.Edits || c.get("conf")+c.get("nsc") != "" {
		return nil
	}
	folders := []string{kong.ExpandPath(".")}
	for _, text := range c.texts() {
		if flags.IsPolicyFile(text.String()) {
			folders = append(folders, filepath.Dir(kong.ExpandPath(text.String())))
		}
	}
	if p := state.Near(".cotal", folders...); p != nil && (!c.a.Given["dir"] || os.Getenv(state.IdentityVariable) != "") {
		return exit.Refused(fmt.Errorf("%s does not exist, but %s stands for a shared state", show.Path(c.get("dir")), show.Path(p.Path)),
			"use that with --dir "+show.Arg(p.Path)+"; for a new plain directory, name it with --dir and unset "+state.IdentityVariable)
	}
	return nil
}

// standsAlone reports whether a command line needs no state: it is about another target, or it checks a policy as in a pull request.
func (c command) standsAlone(p *state.Pointer) bool {
	switch conf := c.get("conf"); {
	case c.a.Given["dir"]:
		return false
	case c.name == "callout serve", !c.known && c.a.Given["creds"], c.on("git"), c.get("contract") == "none", c.a.Given["nsc-store"], c.a.Given["nsc"] && p.Nsc == "":
		return true
	case conf != "":
		return p.Conf == "" || kong.ExpandPath(conf) != p.ConfPath()
	}
	return c.policy && os.Getenv(state.IdentityVariable) == "" && (c.a.Given["contract"] || c.names(flags.IsPolicyFile) || c.name == "callout check")
}

// shared runs the command on the state, and again with its original flags if another run was faster.
func (c command) shared(p *state.Pointer) error {
	switch {
	case c.on("plan"):
		c.access = state.Plans
	case c.access == state.Edits && c.names(func(text string) bool { return text == source.StdinPath }):
		c.access = state.Owns
	}
	a, fields := c.a, c.Selected().Target
	original := reflect.ValueOf(fields.Interface())
	stdout, last := a.Stdout, (*state.Session)(nil)
	var held bytes.Buffer // JSON waits for the last attempt, so that there is one document
	if a.Values["output"] == "json" {
		a.Stdout = &held
	}
	err := Use(a, p, c.access, func(s *state.Session) error {
		last = s
		held.Reset()
		if c.access == state.Edits {
			a.Files.Rewind()
		}
		s.Reserve(c.mints)
		fields.Set(original)
		if err := c.redirect(s); err != nil {
			return err
		}
		return c.connected()
	})
	if a.Stdout = stdout; held.Len() > 0 && !last.Unsaved() {
		_, _ = io.Copy(stdout, &held) // the output remembers an error
	}
	if last == nil && c.name == "explain" && !a.Given["dir"] && c.Run(a) == nil { // a page of the manual needs no state
		return nil
	}
	return err
}

// Use is [state.Pointer.Use] for a command. Messages name the private folder like the file that stands for it.
func Use(a *app.App, p *state.Pointer, access state.Access, run func(*state.Session) error) error {
	outer := a.Ctx
	defer func() { a.Ctx = outer }()
	return p.Use(outer, access, a.Stderr, func(ctx context.Context, s *state.Session) error {
		a.Ctx, a.State = ctx, s
		names := []string{s.Path(state.Dir), show.Path(p.Path), s.Path(), show.Path(p.Path)}
		if p.Nsc != "" { // a bare nsc would use the store that state init has left behind, and its push would undo revocations
			for _, verb := range []string{"add", "edit", "generate", "list", "pull", "push", "upgrade-jwt", "validate"} {
				names = append(names, " nsc "+verb, " cotalctl state run"+a.Repeat("dir")+" -- nsc "+verb)
			}
		}
		a.Rename(names...)
		return run(s)
	})
}

// redirect points the flags at the unpacked state. A path below the state's file, as messages print it, leads into the state too.
func (c command) redirect(s *state.Session) error {
	p := s.Pointer
	for _, text := range c.texts() {
		// A bare word is a name, such as that of a space, even if the state's file has the same.
		if path := kong.ExpandPath(text.String()); strings.ContainsAny(text.String(), `./\`) && files.Inside(p.Path, path) {
			rel, _ := filepath.Rel(p.Path, path)
			if top, _, _ := strings.Cut(filepath.ToSlash(rel), "/"); top != state.Out && p.HoldsDir() {
				rel = filepath.Join(state.Dir, rel)
			}
			text.SetString(s.Path(rel))
		}
	}
	if c.set("dir", s.Path(state.Dir)); p.HoldsDir() {
		return nil
	}
	delete(c.a.Given, "dir") // it has chosen the state, not a space directory
	switch {
	case p.Nsc != "":
		c.set("nsc", cmp.Or(c.get("nsc"), p.Nsc))
		c.set("nsc-store", s.Path(state.NscStores))
		c.set("nsc-keys", s.Path(state.NscKeys))
	case c.has("conf"):
		c.set("conf", cmp.Or(c.get("conf"), p.ConfPath()))
		if kong.ExpandPath(c.get("conf")) != p.ConfPath() {
			return exit.Usage(errors.New("--conf names another configuration than the state's"), "leave it out")
		}
		return s.RestoreSite()
	}
	return nil
}
