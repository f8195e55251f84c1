package explain

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/minted"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/explain/decision"
	"github.com/cotalctl/cotalctl/internal/tool/input"
)

// home returns the space that has issued the user's credential, or nil.
func (u *User) home() *input.Home {
	if u.JWT == nil || u.Input.Home == nil || !slices.Contains(u.Input.Home.Accounts, u.AccountKey()) {
		return nil
	}
	return u.Input.Home
}

// InSpace reports whether the user's account is one of the space directory.
func (u *User) InSpace() bool { return u.home() != nil }

// declared returns the user's profile in the contract, or nil.
func (u *User) declared() *contract.Profile {
	if u.Input.Contract == nil {
		return nil
	}
	return u.Input.Contract.Profiles[u.Profile]
}

// byPlane returns the principal whose credential only the plane issues, or "".
func (u *User) byPlane() string {
	if home := u.home(); home == nil || home.Plane == nil || u.declared() == nil || !record.Ledgered(u.declared()) {
		return ""
	}
	return u.Tags[record.Principal]
}

// settings returns the user's parameters as --set takes them. whole is false if some are not known, or do not fit that flag.
func (u *User) settings() (values map[string]string, whole bool) {
	var records []map[string]any
	if home := u.home(); home != nil {
		records = home.Values(u.JWT.Subject, u.JWT.IssuedAt)
	}
	for _, recorded := range records {
		if values, whole = u.settingsIn(recorded); len(records) == 1 || u.compiledFrom(values) {
			return values, whole
		}
	}
	return u.settingsIn(nil)
}

// compiledFrom reports whether some parameters give the user's permissions, apart from those that name its key.
func (u *User) compiledFrom(values map[string]string) bool {
	shared := func(may *inventory.Powers) []string {
		return slice.Filter(entries(may), func(entry string) bool { return !strings.Contains(entry, subject.Inbox) })
	}
	users, _ := u.Input.Bind(u.declared(), values) // none for values that the profile no longer takes
	return u.Known() && slices.ContainsFunc(users, func(bound *input.User) bool { return slices.Equal(shared(bound.May), shared(u.May)) })
}

func (u *User) settingsIn(recorded map[string]any) (values map[string]string, whole bool) {
	values, whole = map[string]string{}, recorded != nil
	for _, p := range u.declared().Params {
		if p.Name == compile.SpaceParam || p.IsUserKey || p.Default == contract.DefaultUserKey {
			continue
		}
		text, fits := minted.Setting(recorded[p.Name])
		whole = whole && fits
		if text = cmp.Or(text, u.Tags[p.Name]); text != "" {
			values[p.Name] = text
		}
	}
	return values, whole
}

// command returns a command of the space with parameters, to paste.
func (u *User) command(words string, values map[string]string, whole bool) string {
	for _, name := range sorted.Keys(values) {
		words += " --set " + show.Word(name+"="+values[name])
	}
	if home := u.home(); home != nil {
		words += home.Reach
	}
	if !whole {
		return "  cotalctl " + words + "\nAdd the other parameters that it was minted with."
	}
	return "  cotalctl " + words
}

// remint returns the command that mints the user's credential again, for the same key.
func (u *User) remint(values map[string]string, whole bool) string {
	return u.command("mint "+u.Profile+" --key "+u.file()+" -o "+u.file(), values, whole)
}

// file returns the user's credential file as a word of a command.
func (u *User) file() string { return show.Arg(cmp.Or(u.At.File, "FILE")) }

// renewal returns how the issuer of the user's credential replaces it, or "" if the issuer is not known.
func (u *User) renewal() string {
	home := u.home()
	switch {
	case u.Maker != nil:
		return u.Maker.Renew
	case home == nil || u.declared() == nil:
		return ""
	case u.May != nil && u.May.System:
		return "Run cotalctl doctor" + home.Reach + ", which renews the files in the directory's creds folder, and copy the new one."
	case u.byPlane() != "":
		return "Ask the plane for a new credential:\n  " + home.Plane.Renew(u.byPlane(), u.file()) + home.Reach
	case slices.ContainsFunc(u.Input.Contract.Users, func(listed contract.User) bool { return listed.Name == u.JWT.Name }):
		return "Apply the policy, which renews its listed users, and give the client its new file:\n  " + home.Provision
	}
	return "Mint it again:\n" + u.remint(u.settings())
}

// Durables returns the streams and names of the consumers that provisioning creates for the user, and how to do that.
func (u *User) Durables() (durables [][2]string, mend string) {
	if u.declared() == nil || !u.Known() || u.Space() == "" {
		return nil, ""
	}
	c := u.Input.Contract
	lifecycle := slice.Find(sorted.Values(c.Lifecycles), func(l *contract.Lifecycle) bool { return l.Profile == u.Profile })
	shape, err := resources.Declare(c.Contract, c.Placed, u.Space(), 1)
	if lifecycle == nil || err != nil {
		return nil, ""
	}
	provisioned := func(c resources.Consumer) bool {
		return slices.ContainsFunc(lifecycle.Durables, func(d contract.LifecycleDurable) bool { return d.Consumer == c.ID })
	}
	for g := range u.May.Allows(subject.Pub) {
		rest, asks := strings.CutPrefix(string(g.Pattern), subject.API+"CONSUMER.INFO.")
		stream, name, _ := strings.Cut(rest, ".")
		if asks && slices.ContainsFunc(shape.Recognize(u.Holder().Account, stream, name), provisioned) {
			durables = append(durables, [2]string{stream, name})
		}
	}
	switch {
	case u.Maker != nil:
		return durables, u.Maker.Provision
	case u.byPlane() != "":
		return durables, "The plane creates them, and the user may not:\n  " + u.home().Plane.Renew(u.byPlane(), u.file()) + u.home().Reach
	}
	values, whole := u.settings()
	return durables, "The user may not create them, and mint does not. Provision them:\n" + u.command("provision "+lifecycle.Name, values, whole)
}

// GrantCall returns how to let the user call a command of an endpoint.
func (u *User) GrantCall(endpoint, command string) string {
	if u.byPlane() == "" {
		return "If the user should have it, add that command to its capabilities, and mint the credential again."
	}
	return "If the user should have it:\n  " + u.home().Plane.GrantCall(u.byPlane(), endpoint+":"+command, u.file()) + u.home().Reach
}

// holders returns the contract's other profiles that can have a grant. If there are none, it returns those that have one for the same
// subject without its last token.
func (u *User) holders(n decision.Need) (profiles []string, near subject.Pattern) {
	c := u.Input.Contract
	entry, err := subject.ParseEntry(n.Pattern)
	if err != nil {
		return nil, ""
	}
	shorter := entry.Pattern[:max(0, strings.LastIndexByte(string(entry.Pattern), '.'))]
	for _, near = range []subject.Pattern{entry.Pattern, shorter} {
		for _, p := range sorted.Values(c.Profiles) {
			set, err := c.Eval.Open(p, cmp.Or(u.Space(), c.SampleSpace), nil)
			if err == nil && near != "" && p.Name != u.Profile && len(set.Rows(grantee.Dir(dirOf(n)), false, subject.Entry{Pattern: near})) > 0 {
				profiles = append(profiles, p.Name)
			}
		}
		if profiles != nil {
			break
		}
	}
	return profiles, near
}

// withheld is the advice for a grant that no parameter of the user's profile gives.
func (u *User) withheld(n decision.Need) string {
	const mostProfiles = 6
	text := "No parameter of profile " + u.Profile + " grants that: contract " + u.Input.Contract.Name + " withholds it."
	profiles, near := u.holders(n)
	if profiles == nil {
		return text + " No other profile has it either. If the client works without it, ignore the error."
	}
	return fmt.Sprintf("%s\nThe contract gives %s to: %s. If the program is meant to be one of those, it was started with the wrong credential. "+
		"Otherwise the call is not meant for it.", text, near, textfmt.Some(profiles, mostProfiles))
}

func dirOf(n decision.Need) subject.Dir {
	if n.Dir == subject.Sub.Verb() {
		return subject.Sub
	}
	return subject.Pub
}

// contractMend is the advice for a user of a contract who lacks a grant: the parameter whose rows would give it. It is "" if no row of the
// profile can.
func (u *User) contractMend(n decision.Need) string {
	entry, invalid := subject.ParseEntry(n.Pattern)
	possible := u.possible()
	if possible == nil || invalid != nil {
		return ""
	}
	dir := dirOf(n)
	for _, id := range possible.Rows(grantee.Dir(dir), false, entry) {
		params := u.paramsOf(u.Input.Contract.Row[id])
		if len(params) == 0 {
			continue
		}
		values, _ := u.settings()
		cures := func(p *contract.Param) bool {
			value, _ := u.valueFor(p, values, dir, entry)
			return value != ""
		}
		empty := func(p *contract.Param) bool { return values[p.Name] == "" && p.Optional }
		return u.widen(cmp.Or(slice.Find(params, cures), slice.Find(params, empty), params[0]), id, dir, entry)
	}
	return ""
}

// possible returns what the user's profile can grant it with any parameters, or nil if that is not known.
func (u *User) possible() *compile.OpenSet {
	if u.declared() == nil || !u.Known() {
		return nil
	}
	c := u.Input.Contract
	set, err := c.Eval.Open(u.declared(), cmp.Or(u.Space(), c.SampleSpace), u.identity())
	if err != nil {
		return nil
	}
	return set
}

// identity returns the parameters that say who the user is.
func (u *User) identity() map[string]string {
	values := map[string]string{}
	for _, p := range u.declared().Params {
		if value := cmp.Or(u.Tags[p.Name], u.Holder().Identity[p.Name]); value != "" && p.Name != compile.SpaceParam && !p.Optional {
			values[p.Name] = value
		}
	}
	return values
}

// paramsOf returns the parameters that a row is repeated for or depends on.
func (u *User) paramsOf(row *contract.Row) (params []*contract.Param) {
	var paths [][]string
	for _, each := range row.Each {
		paths = append(paths, each.Path)
	}
	for _, cond := range row.When {
		paths = append(paths, cond.Path)
	}
	for _, path := range paths {
		if p := slice.Find(u.declared().Params, func(p *contract.Param) bool { return len(path) > 0 && p.Name == path[0] }); p != nil {
			params = append(params, p)
		}
	}
	return params
}

// widen says how to give a parameter the value with which a row grants an entry.
func (u *User) widen(p *contract.Param, row string, dir subject.Dir, entry subject.Entry) string {
	values, whole := u.settings()
	why := fmt.Sprintf("Row %s grants that by the parameter %s, which does not cover it.", row, p.Name)
	if has := values[p.Name]; has != "" {
		why += " It has " + has + ": if the client is meant to use that, correct its setting."
	} else if whole {
		why = fmt.Sprintf("Row %s grants that by the parameter %s, which is empty.", row, p.Name)
	}
	value, wider := u.valueFor(p, values, dir, entry)
	switch {
	case u.byPlane() != "" && u.Tags["credential"] == "":
		return why + " The space has a plane now, which has not issued this credential. Get one from it with cotalctl principal activate."
	case u.byPlane() != "":
		return why + " If the user should have it:\n  " + u.home().Plane.Grant(u.byPlane(), p.Name, value, entry.Pattern, u.file()) + u.home().Reach
	case value == "" || u.JWT == nil || u.Maker != nil:
		return why + " If the user should have it, add " + cmp.Or(value, "it") + " to " + p.Name + ", and mint the credential again."
	}
	return why + " If the user should have it:\n" + u.remint(wider, whole)
}

// valueFor tries parts of an entry as a further value of a parameter, until the profile compiles to a grant of it. It returns that value
// and all parameters, or "" if it finds none.
func (u *User) valueFor(p *contract.Param, values map[string]string, dir subject.Dir, entry subject.Entry) (string, map[string]string) {
	const mostTokens = 16
	tokens := entry.Pattern.Tokens()
	for from := len(tokens) - 1; from >= 0 && len(tokens) <= mostTokens; from-- {
		last := tokens[len(tokens)-1]
		_, afterPrefix, _ := strings.Cut(last, "_") // a name such as PREFIX_VALUE
		for _, value := range []string{strings.Join(tokens[from:], "."), afterPrefix} {
			if value == "" {
				continue
			}
			wider := maps.Clone(values)
			for _, q := range u.declared().Params {
				switch {
				case q != p && q.Name != p.Within:
				case q.Type.Kind == contract.TypeList && wider[q.Name] != "":
					wider[q.Name] = strings.Join(slice.AppendNew(strings.Split(wider[q.Name], ","), value), ",")
				default:
					wider[q.Name] = value
				}
			}
			if u.grants(wider, dir, entry) {
				return value, wider
			}
		}
	}
	return "", nil
}

// grants reports whether the user's profile allows an entry with these parameters.
func (u *User) grants(values map[string]string, dir subject.Dir, entry subject.Entry) bool {
	users, _ := u.Input.Bind(u.declared(), values) // none for a value that the parameter does not take
	return slices.ContainsFunc(users, func(after *input.User) bool {
		for g := range after.May.Allows(dir) {
			if subject.Covers(g.Pattern, entry.Pattern) {
				return true
			}
		}
		return false
	})
}
