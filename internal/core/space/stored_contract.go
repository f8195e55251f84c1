package space

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"

	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
)

// contractTexts reads a policy file, or the files of a contract's folder. It takes nothing else from a folder, because keys may be stored
// next to them. It leaves out what cannot be read, because loading reports it.
func contractTexts(at string) (texts map[string][]byte, policy bool) {
	texts = map[string][]byte{}
	read := func(name, file string) {
		if text, err := source.ReadFile(file); err == nil { // it leaves a pipe unread
			texts[name] = text
		}
	}
	if info, err := os.Stat(at); err == nil && !info.IsDir() {
		read(filepath.Base(at), at)
		return texts, len(texts) > 0
	}
	for _, folder := range []string{".", "profiles"} {
		entries, _ := source.ReadDir(filepath.Join(at, folder))
		for _, e := range entries {
			if path.Ext(e.Name()) == ".yaml" && !source.Junk(e.Name()) {
				read(path.Join(folder, e.Name()), filepath.Join(at, folder, e.Name()))
			}
		}
	}
	return texts, false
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

// contractActions shows how the contract that is being provisioned differs from the stored one, and which credentials keep what it no longer
// grants.
func (s *Space) contractActions() ([]provision.Action, error) {
	stored, err := s.recorded.version()
	if err != nil || s.version == "" {
		return nil, err
	}
	if stored == "" {
		return nil, s.noteUnversioned()
	}
	var actions []provision.Action
	if stored != s.version {
		was, _ := contractTexts(s.recorded.at(stored).Contract)
		changed := provision.Action{Kind: provision.KindContract, Name: s.contract.Name, Action: provision.Update, Diff: []string{}}
		for _, name := range sorted.Set(sorted.Keys(was), sorted.Keys(s.texts)) {
			switch before, after := was[name], s.texts[name]; {
			case before == nil:
				changed.Diff = append(changed.Diff, name+": added")
			case after == nil:
				changed.Diff = append(changed.Diff, name+": removed")
			case !bytes.Equal(before, after):
				changed.Diff = append(changed.Diff, name+": changed")
			}
		}
		if s.info.Plane {
			changed.Diff = append(changed.Diff, "restart the plane, which issues credentials under the version that it started with")
		}
		actions = append(actions, changed)
	}
	all, err := outdated(s.dir, s.recorded, s.contract, s.version, s.env.Now())
	if len(all) == 0 {
		return actions, err
	}
	const most = 20
	lines := slice.Map(all[:min(most, len(all))], Outdated.String)
	if len(all) > most {
		lines = append(lines, fmt.Sprintf("and %d more", len(all)-most))
	}
	return append(actions, provision.Action{Kind: provision.KindCredential, Name: "outdated", Action: provision.None,
		Diff: append(lines, "to end them now: "+RevokeOutdated(s.name))}), err
}

// noteUnversioned says that the credentials of an earlier release cannot be compared with the contract that is stored first.
func (s *Space) noteUnversioned() error {
	if !s.provisioned() {
		return nil
	}
	issued, err := s.dir.Issued(s.name, s.env.Now())
	if err == nil {
		issued, err = stillValid(s.dir, s.name, issued)
	}
	if len(issued) > 0 {
		fmt.Fprintf(s.env.Notes, "cotalctl: note: %s of an earlier release will count as minted under this contract; cotalctl audit finds "+
			"the files that have more\n", textfmt.Count(len(issued), "valid credential"))
	}
	return err
}

// storeContract keeps the text that is being provisioned.
func (s *Space) storeContract() error {
	if s.version == "" {
		return nil
	}
	return keydir.StoreContract(s.dir, s.name, s.version, s.texts, s.env.Now())
}
