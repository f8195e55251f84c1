package space

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/matrix"
)

// contractTexts reads a policy file, or the files of a contract. It leaves out what cannot be read, because loading reports it.
func contractTexts(at string) (texts map[string][]byte, policy bool) {
	if info, err := os.Stat(at); err != nil || info.IsDir() || builtIn(at) {
		texts, _ = matrix.Files(at)
		return texts, false
	}
	files, err := policyfiles.Read(at) // it leaves a pipe unread
	if err != nil {
		return nil, false
	}
	text, _ := source.Text(at, policyfiles.Text(files))
	return map[string][]byte{filepath.Base(at): text}, true
}

func builtIn(name string) bool { return slices.Contains(matrix.EmbeddedNames(), name) }

// versionOr returns a stored version, or else the name of the contract if that is built in. Such a name stands for a version too.
func versionOr(version, contract string) string {
	if version == "" && builtIn(contract) {
		return contract
	}
	return version
}

// earlier returns the record with a version that the space had before. It may have another name, and a built-in one is stored only once
// the space leaves it.
func (r Record) earlier(version string) Record {
	r = r.at(version)
	r.Name = ""
	if builtIn(version) && statContract(r.Contract) != nil {
		r.Contract = version
	}
	return r
}

// version returns the version of the contract that the space was last provisioned with. It is "" for an embedded contract or an applied
// policy, and after an earlier release.
func (r Record) version() (string, error) {
	if !filepath.IsAbs(r.Contract) {
		return "", nil
	}
	stored, err := keydir.ContractsOf(r.Dir, r.Space)
	return stored.Current, err
}

// at returns the record with the path of a stored version in place of the contract's own.
func (r Record) at(version string) Record {
	r.Contract = keydir.ContractPath(r.Dir, r.Space, version)
	r.Contract, _ = filepath.Abs(r.Contract) // the directory has been opened by this path
	return r
}

// orStored returns the record with the stored contract if the file is not there, as on a colleague's machine.
func (r Record) orStored() Record {
	if version, _ := r.version(); version != "" && errors.Is(statContract(r.Contract), fs.ErrNotExist) { // loading reports the file
		return r.at(version)
	}
	return r
}

// loadProvisioned is [Choice.Load] for a command that signs. Unless f names a contract, it takes the one that the space was last provisioned
// with, and returns its version. The file may be that of an old checkout, or half edited.
func (e *Env) loadProvisioned(f Choice, rec Record) (_ *contract.Contract, _ *contract.Topology, version string, err error) {
	if f.Contract == "" {
		if version, err = rec.version(); err != nil {
			return nil, nil, "", err
		}
	}
	if version != "" {
		rec = rec.at(version)
	}
	c, t, err := e.load(f, rec)
	return c, t, version, err
}

// warnChanged warns if the contract's file is not the version that a command uses.
func (e *Env) warnChanged(rec Record, version string) {
	if version == "" {
		return
	}
	if texts, policy := contractTexts(rec.Contract); len(texts) > 0 && keydir.ContractVersion(texts, policy) != version {
		fmt.Fprintf(e.Notes, "cotalctl: warning: %s has changed since space %s was provisioned, and the change does not count before cotalctl provision space %[2]s\n",
			show.Path(rec.Contract), rec.Space)
	}
}

// schemaLine is what matrix export puts before each file.
var schemaLine = lazy.Regexp(`\A# yaml-language-server: .*\n`)

// contractActions shows how the contract that is being provisioned differs from the stored one, and which credentials keep what it no longer
// grants.
func (p *spacePlanner) contractActions() ([]provision.Action, error) {
	stored, err := p.recorded.version()
	if err != nil || p.version == "" && stored == "" {
		return nil, err
	}
	stored = versionOr(stored, p.recorded.Contract)
	next, texts := p.nextVersion()
	if stored == "" {
		return nil, p.noteUnversioned()
	}
	var actions []provision.Action
	onlyExtends := builtIn(stored) && p.contract.Base != nil && p.contract.Base.Name == stored
	if stored != next && !onlyExtends {
		was, _ := contractTexts(p.recorded.earlier(stored).Contract)
		changed := provision.Action{Kind: provision.KindContract, Name: p.contract.Name, Action: provision.Update, Diff: []string{}}
		for _, name := range sorted.Set(sorted.Keys(was), sorted.Keys(texts)) {
			switch before, after := was[name], texts[name]; {
			case before == nil:
				changed.Diff = append(changed.Diff, name+": added")
			case after == nil:
				changed.Diff = append(changed.Diff, name+": removed")
			case !bytes.Equal(schemaLine().ReplaceAll(before, nil), schemaLine().ReplaceAll(after, nil)):
				changed.Diff = append(changed.Diff, name+": changed")
			}
		}
		changed.Diff = append(changed.Diff, p.leftBehind(stored)...)
		actions = append(actions, changed)
	}
	all, err := outdated(p.dir, p.recorded, p.contract, next, p.env.Now())
	if len(all) == 0 {
		return actions, err
	}
	lines := slice.Map(all, Outdated.String)
	return append(actions, provision.Action{Kind: provision.KindCredential, Name: "outdated", Action: provision.None,
		Diff: append(lines, "to end them now: "+RevokeOutdated(p.name))}), err
}

// leftBehind returns a line of the plan for each store that only an earlier version declares.
func (p *spacePlanner) leftBehind(version string) []string {
	was, placed, err := Choice{}.Load(p.recorded.earlier(version))
	if err != nil {
		return nil // the outdated credentials say that it cannot be read
	}
	return slice.Map(p.strandedStores(was, placed), func(store string) string { return "no longer uses the " + store + ", which keeps its messages" })
}

// strandedStores names the stores of an earlier contract that the space's contract does not have under the same name in the same account.
func (s *Space) strandedStores(was *contract.Contract, placed *contract.Topology) []string {
	kept := storesOf(s.contract, s.topology, s.name)
	return slices.DeleteFunc(storesOf(was, placed, s.name), func(store string) bool { return slices.Contains(kept, store) })
}

// storesOf describes the stores of a contract by the names that they have on the servers.
func storesOf(c *contract.Contract, t *contract.Topology, space string) (stores []string) {
	scope, unfit := compile.NewScope(c, t, nil, compile.Input{Values: map[string]any{compile.SpaceParam: space}})
	for _, r := range sorted.Values(c.Resources) {
		kind, nameOf := "stream", scope.StreamName
		if r.Bucket {
			kind, nameOf = "bucket", scope.BucketName
		}
		var name string
		if unfit == nil {
			name, _ = nameOf(r.ID) // the plan reports a name that cannot be compiled
		}
		stores = append(stores, fmt.Sprintf("%s %s in account %s", kind, cmp.Or(name, r.Name.Source), t.Account(r.ID, r.Home)))
	}
	return stores
}

// noteUnversioned says that the credentials of an earlier release cannot be compared with the contract that is stored first.
func (p *spacePlanner) noteUnversioned() error {
	if !p.provisioned() {
		return nil
	}
	issued, err := p.dir.Issued(p.name, p.env.Now())
	if err == nil {
		issued, err = stillValid(p.dir, p.name, issued)
	}
	if len(issued) > 0 {
		fmt.Fprintf(p.env.Notes, "cotalctl: note: %s of an earlier release will count as minted under this contract; cotalctl audit finds "+
			"the files that have more\n", textfmt.Count(len(issued), "valid credential"))
	}
	return err
}

// nextVersion returns the version that is being provisioned, and its files.
func (s *Space) nextVersion() (string, map[string][]byte) {
	if !builtIn(s.info.Contract) {
		return s.version, s.texts
	}
	texts, _ := contractTexts(s.info.Contract)
	return s.info.Contract, texts
}

// storeContract keeps the text that is being provisioned. That of a built-in contract is kept only when the space leaves it or returns to it.
func (s *Space) storeContract() error {
	returns := builtIn(s.info.Contract) && filepath.IsAbs(s.was)
	if s.version == "" && !returns {
		return nil
	}
	if builtIn(s.was) {
		texts, _ := contractTexts(s.was)
		if err := keydir.StoreContract(s.dir, s.name, s.was, texts, s.env.Now()); err != nil {
			return err
		}
	}
	version, texts := s.nextVersion()
	return keydir.StoreContract(s.dir, s.name, version, texts, s.env.Now())
}

// StoredContract loads the contract that a space was last provisioned with. It returns nil if that is built in, or is not stored.
func StoredContract(d *keydir.Dir, space string) (*contract.Contract, error) {
	rec, err := Recorded(d.Path(), space)
	if err != nil {
		return nil, err
	}
	version, err := rec.version()
	if err != nil || version == "" {
		return nil, err
	}
	return rec.at(version).contract()
}

// Source is where a contract that is being provisioned was read.
type Source struct {
	Records target.State
	Name    string
	Path    string
	Texts   map[string][]byte // the files of a folder
	Policy  []byte            // or the text of a policy
	InForce bool
}

// DiffersFromStored is false if the files of the contract differ from those in force only in comments and layout.
func (s *Space) DiffersFromStored() bool {
	stored, err := s.recorded.version()
	if err != nil || stored == "" {
		return true
	}
	was, _ := contractTexts(s.recorded.earlier(stored).Contract) // without them it differs
	return !maps.EqualFunc(was, s.texts, source.SaysTheSame)
}

// Source returns nil for a contract that is built in, or that only the directory has.
func (s *Space) Source() *Source {
	info, err := os.Stat(s.info.Contract)
	if s.version == "" || err != nil {
		return nil
	}
	stored, _ := s.recorded.version() // the plan reports the error
	from := &Source{Records: target.State{Home: Target{Dir: s.req.Dir}.Home(), Policy: s.name}, Name: s.contract.Name, Path: s.info.Contract,
		InForce: stored == s.version}
	switch {
	case files.Inside(from.Records.Home, from.Path):
		return nil
	case info.IsDir():
		from.Texts = s.texts
	default:
		from.Policy = sorted.Values(s.texts)[0]
	}
	return from
}
