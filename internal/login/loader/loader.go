// Package loader reads a logins file strictly and checks it against its contract. Every error has a position.
package loader

import (
	"cmp"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/matrix"
)

// Options override what the file says about its contract.
type Options struct {
	Environment string // of a policy
	Home        string // see [record.Place]

	Contract, Topology, Space string
	Dir                       string             // the space directory, which may be absent
	Usual                     string             // the space of the directory to use if neither Space nor the file names one
	Loaded                    *contract.Contract // used in place of any other, in Topology
	Provisioned               bool               // unless a contract is named, take the one in force, and not its files
	RulesOnly                 bool               // read none of the issuers' files, which may be on another machine
}

type loader struct {
	report source.Report
	dir    string // directory of the logins file
	rules  *login.Rules
	chosen []string // parameters under connection:

	rulesOnly bool
}

// Load reads a logins file, its contract and the files that it names.
func Load(path string, o Options) (*login.Rules, error) {
	data, err := issuer.ReadFile(path)
	if err != nil {
		return nil, err
	}
	return Parse(path, data, o)
}

// Parse is [Load] for a file that was read already.
func Parse(path string, data []byte, o Options) (*login.Rules, error) {
	l := &loader{dir: filepath.Dir(path), rules: &login.Rules{Files: []string{path}}, rulesOnly: o.RulesOnly}
	root := source.ParseUpTo(&l.report, show.Path(path), data, issuer.MaxFileBytes)
	m := root.Map("logins", "contract", "space", "issuers", "connection", "reader", "signs", "revoked", "rules")
	l.rules.Name = m.Need("logins").Text()
	named := m.Get("contract").Text()
	if named != "" && !slices.Contains(matrix.EmbeddedNames(), named) {
		named = l.path(named)
	}
	o.Contract, o.Space = cmp.Or(o.Contract, named), cmp.Or(o.Space, m.Get("space").Text())
	if err := l.report.Err(); err != nil {
		return nil, err
	}
	if err := l.contract(m.Get("logins"), o); err != nil {
		return nil, err
	}
	l.checkSpace(m)
	for _, f := range m.Need("issuers").Fields() {
		l.rules.Issuers = append(l.rules.Issuers, l.issuer(f))
	}
	l.connection(m.Get("connection"))
	for _, n := range m.Need("rules").Elements() { // may be empty, which refuses every login
		l.rules.List = append(l.rules.List, l.rule(n))
	}
	l.reader(m.Get("reader"))
	revoked := issuer.ParseRevoked(issuer.ItemsOf(m.Get("revoked")))
	for _, n := range m.Get("signs").Items() {
		l.rules.Signs = append(l.rules.Signs, n.OneOf(l.rules.Topology.Accounts...))
	}
	if err := l.report.Err(); err != nil {
		return nil, err
	}
	addRevoked(l.rules, revoked)
	var err error
	origin := login.OriginOf(l.rules)
	origin.Version.Contract = l.rules.Contract
	origin.Logins, err = issuer.ReadLogins(path, data)
	return l.rules, err
}

func addRevoked(rules *login.Rules, more issuer.Revoked) {
	login.OriginOf(rules).Revoked = more.Identities
	renames := FormerNames(rules.Contract)
	granting := rules.Granting()
	for _, listed := range more.Names {
		name := renames.Of(listed)
		rules.Revoked = append(rules.Revoked, name)
		rules.Revoked = append(rules.Revoked, respelt(granting, name)...)
	}
}

// respelt returns the encoded forms of a revoked name that no rule produces any more, as after "|token" was added to a rule.
func respelt(rules []*login.Rule, name string) (names []string) {
	produced := func(name string) bool {
		return slices.ContainsFunc(rules, func(rule *login.Rule) bool { return rule.Produces(name) })
	}
	for _, rule := range rules {
		if encoded := rule.NameOfID(name); encoded != "" && !produced(name) {
			names = append(names, encoded)
		}
	}
	return names
}

// FormerNames maps the names under "was" to those of today.
func FormerNames(c *contract.Contract) contract.Renames {
	renames := contract.Renames{}
	for name, first := range contract.FirstNames(c) {
		if c.Profiles[first] == nil {
			renames[first] = name
		}
	}
	return renames
}

// path resolves a path relative to the logins file.
func (l *loader) path(name string) string {
	if name == "" || filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(l.dir, name)
}

// contract finds the contract, the topology and the space.
func (l *loader) contract(name source.Node, o Options) error {
	r := l.rules
	if o.Loaded != nil {
		r.Contract, r.Space = o.Loaded, o.Space
		r.Topology, _ = o.Loaded.Topology(o.Topology)
		return nil
	}
	if usual, _ := record.Read(o.Dir, o.Usual); o.Space == "" && usual.Contract != "" {
		o.Space = usual.Space
	}
	rec, err := record.Read(o.Dir, cmp.Or(o.Space, r.Name))
	switch {
	case err != nil:
		return err
	case rec.Contract != "":
		o.Space = rec.Space
	case o.Contract == "" && slices.Contains(matrix.EmbeddedNames(), r.Name):
		o.Contract = r.Name
	case o.Contract == "":
		name.Reject("contract "+strconv.Quote(r.Name)+" is neither a space in "+show.Path(o.Dir)+" nor an embedded contract",
			"name its file with contract: FILE, or apply the policy first")
		return l.report.Err()
	}
	if o.Provisioned && o.Contract == "" {
		r.Files = append(r.Files, record.Files(rec)...)
		if filepath.IsAbs(rec.Contract) {
			if o.Contract, err = record.ProvisionedContract(rec); err != nil {
				return err
			}
		}
	}
	choice := record.Choice{Contract: o.Contract, Topology: o.Topology, Environment: o.Environment}
	r.Contract, r.Topology, r.Space, err = choice.LoadFor(record.Place{Dir: o.Dir, Space: o.Space, Home: o.Home}, record.MayBeFree)
	from := cmp.Or(o.Contract, rec.Contract)
	if err == nil && !r.Contract.Policy {
		login.OriginOf(r).Version.ID = record.VersionOf(from)
	}
	if err != nil || slices.Contains(matrix.EmbeddedNames(), from) {
		return err
	}
	if o.Contract == "" && !filepath.IsAbs(from) {
		from = filepath.Join(o.Dir, from)
	}
	return filepath.WalkDir(from, func(path string, _ fs.DirEntry, _ error) error {
		if path == from || filepath.Ext(path) == ".yaml" {
			r.Files = append(r.Files, path)
		}
		return nil
	})
}

func (l *loader) checkSpace(m source.Map) {
	r, name := l.rules, m.Get("logins")
	if r.Space == "" && r.Contract.Policy {
		r.Space = r.Contract.Name
	}
	switch bad := compile.CheckGrammar(r.Contract.Grammars[compile.SpaceParam], r.Space); {
	case r.Name != r.Contract.Name && r.Name != r.Space:
		name.Reject("the logins are for contract "+strconv.Quote(r.Name)+", not "+strconv.Quote(r.Contract.Name), "correct the name or the contract")
	case r.Space == "":
		name.Reject("the space is not known", "add space: NAME")
	case bad != nil:
		cmp.Or(m.Get("space"), name).Reject("space name "+strconv.Quote(r.Space)+" does not meet the rule for names: "+bad.Want, "")
	}
}

const connectUser = "{connect.user}"

func (l *loader) connection(n source.Node) {
	for _, f := range n.Fields() {
		if !slices.ContainsFunc(sorted.Values(l.rules.Contract.Profiles), func(p *contract.Profile) bool {
			param := login.InboxParam(p)
			return param != nil && param.Name == f.Name && !param.IsUserKey
		}) {
			f.Key.Reject("a client cannot choose "+strconv.Quote(f.Name)+": it may only choose its inbox id, a parameter that defaults to the user's key",
				"fill it from a claim, under params of a rule")
		}
		f.Value.OneOf(connectUser)
		l.chosen = append(l.chosen, f.Name)
	}
}
