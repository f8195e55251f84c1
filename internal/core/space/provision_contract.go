package space

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"path/filepath"

	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/minted"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// schemaLine matches the comment that "cotalctl matrix export" puts at the top of each file.
var schemaLine = lazy.Regexp(`\A# yaml-language-server: .*\n`)

// contractActions returns plan lines for the differences from the stored contract, and for the credentials that become overprivileged.
func contractActions(s *Space) ([]provision.Action, error) {
	stored, err := record.StoredVersion(s.Recorded)
	noStoredFiles := s.Version == "" && stored == "" // before and after, the contract is built in or is an applied policy
	if err != nil || noStoredFiles {
		return nil, err
	}
	stored = record.VersionOr(stored, s.Recorded.Contract)
	next, texts := nextVersion(s)
	if stored == "" { // a new space, or one that an earlier release provisioned: there is nothing to compare with
		return nil, noteUnversioned(s)
	}
	var actions []provision.Action
	onlyExtends := record.BuiltIn(stored) && s.Contract.Base != nil && s.Contract.Base.Name == stored // the new contract builds on the old
	if stored != next && !onlyExtends {
		was, _ := record.ContractFiles(record.AtEarlierVersion(s.Recorded, stored).Contract)
		diff := append(changedFileLines(was, texts), unusedStoreLines(s, stored)...)
		actions = append(actions, provision.Action{Kind: provision.KindContract, Name: s.Contract.Name, Action: provision.Update, Diff: diff})
	}
	all, err := minted.OverprivilegedUnder(s.Dir, s.Recorded, s.Contract, next, s.Env.Now())
	if len(all) == 0 {
		return actions, err
	}
	lines := slice.Map(all, minted.Overprivileged.String)
	return append(actions, provision.Action{Kind: provision.KindCredential, Name: "outdated", Action: provision.None,
		Diff: append(lines, "to end them now: "+minted.RevokeCommand(s.Name))}), err
}

// changedFileLines returns a line of the plan for each file that was added, removed or changed. A change of the schema line does not count.
func changedFileLines(was, next map[string][]byte) []string {
	lines := []string{} // never nil, so the JSON has an array
	for _, name := range sorted.Set(sorted.Keys(was), sorted.Keys(next)) {
		switch before, after := was[name], next[name]; {
		case before == nil:
			lines = append(lines, name+": added")
		case after == nil:
			lines = append(lines, name+": removed")
		case !bytes.Equal(schemaLine().ReplaceAll(before, nil), schemaLine().ReplaceAll(after, nil)):
			lines = append(lines, name+": changed")
		}
	}
	return lines
}

// unusedStoreLines returns a line of the plan for each store that only an earlier version declares.
func unusedStoreLines(s *Space, version string) []string {
	was, topology, err := record.Choice{}.Load(record.AtEarlierVersion(s.Recorded, version))
	if err != nil {
		return nil // the plan's lines on overprivileged credentials report that this version cannot be read
	}
	return slice.Map(s.StrandedStores(was, topology), func(store string) string {
		return "no longer uses the " + store + ", which keeps its messages"
	})
}

// noteUnversioned prints a note when a space stores its first contract version. Credentials from an earlier release cannot be compared with it.
func noteUnversioned(s *Space) error {
	if !s.Provisioned() {
		return nil
	}
	issued, err := validCredentials(s)
	if len(issued) > 0 {
		fmt.Fprintf(s.Env.Notes, "cotalctl: note: %s of an earlier release will count as minted under this contract; cotalctl audit finds "+
			"the files that have more\n", textfmt.Count(len(issued), "valid credential"))
	}
	return err
}

// validCredentials returns the space's recorded credentials that have neither expired nor been revoked.
func validCredentials(s *Space) ([]keydir.Issued, error) {
	issued, err := s.Dir.Issued(s.Name, s.Env.Now())
	if err != nil {
		return issued, err
	}
	return minted.StillValid(s.Dir, s.Name, issued)
}

// nextVersion returns the version that is being provisioned, and its files.
func nextVersion(s *Space) (string, map[string][]byte) {
	if !record.BuiltIn(s.Info.Contract) {
		return s.Version, s.texts
	}
	texts, _ := record.ContractFiles(s.Info.Contract)
	return s.Info.Contract, texts
}

// storeContract keeps the files of the contract that is being provisioned. The files of a built-in contract are kept only when the space
// leaves that contract or returns to it. before is the contract that the record has named so far.
func storeContract(s *Space, before string) error {
	returnsToBuiltIn := record.BuiltIn(s.Info.Contract) && filepath.IsAbs(before)
	if hasFiles := s.Version != ""; !hasFiles && !returnsToBuiltIn {
		return nil
	}
	if leavesBuiltIn := record.BuiltIn(before); leavesBuiltIn {
		texts, _ := record.ContractFiles(before)
		if err := keydir.StoreContract(s.Dir, s.Name, before, texts, s.Env.Now()); err != nil {
			return err
		}
	}
	version, texts := nextVersion(s)
	return keydir.StoreContract(s.Dir, s.Name, version, texts, s.Env.Now())
}

// Source describes the folder or the policy file that the contract being provisioned was read from.
type Source struct {
	Records target.State
	Name    string
	Path    string
	Texts   map[string][]byte // the files of a folder
	Policy  []byte            // or the text of a policy
	InForce bool              // this version is the one that is already provisioned
}

// DiffersFromStored reports whether the contract's files differ from the stored version in more than comments and layout.
func DiffersFromStored(s *Space) bool {
	stored, err := record.StoredVersion(s.Recorded)
	if err != nil || stored == "" {
		return true
	}
	was, _ := record.ContractFiles(record.AtEarlierVersion(s.Recorded, stored).Contract) // files that cannot be read count as different
	return !maps.EqualFunc(was, s.texts, source.SaysTheSame)
}

// SourceOf returns the source of the space's contract. It is nil for a built-in contract, and for a contract that only the directory has.
func SourceOf(s *Space) *Source {
	info, err := os.Stat(s.Info.Contract)
	if s.Version == "" || err != nil {
		return nil
	}
	stored, _ := record.StoredVersion(s.Recorded) // the plan reports the error
	from := &Source{Records: target.State{Home: record.Home(s.Request.Dir), Policy: s.Name}, Name: s.Contract.Name, Path: s.Info.Contract,
		InForce: stored == s.Version}
	switch {
	case files.Inside(from.Records.Home, from.Path): // the directory's own copy
		return nil
	case info.IsDir():
		from.Texts = s.texts
	default:
		from.Policy = sorted.Values(s.texts)[0]
	}
	return from
}
