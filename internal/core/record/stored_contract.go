package record

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/matrix"
)

// ContractFiles reads a policy file, or the files of a contract. It leaves out what cannot be read, because loading reports it.
func ContractFiles(at string) (texts map[string][]byte, policy bool) {
	if info, err := os.Stat(at); err != nil || info.IsDir() || BuiltIn(at) {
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

func BuiltIn(name string) bool { return slices.Contains(matrix.EmbeddedNames(), name) }

// VersionOr returns a stored version, or else the name of the contract if that is built in. Such a name stands for a version too.
func VersionOr(version, contract string) string {
	if version == "" && BuiltIn(contract) {
		return contract
	}
	return version
}

// AtEarlierVersion returns the record with a version that the space had before. It may have another name, and a built-in one is stored only once
// the space leaves it.
func AtEarlierVersion(r Record, version string) Record {
	r = AtVersion(r, version)
	r.Name = ""
	if BuiltIn(version) && statContract(r.Contract) != nil {
		r.Contract = version
	}
	return r
}

// StoredVersion returns the version of the contract that the space was last provisioned with. It is "" for an embedded contract or an applied
// policy, and after an earlier release.
func StoredVersion(r Record) (string, error) {
	if !filepath.IsAbs(r.Contract) {
		return "", nil
	}
	stored, err := keydir.ContractsOf(r.Dir, r.Space)
	return stored.Current, err
}

// AtVersion returns the record with the path of a stored version in place of the contract's own.
func AtVersion(r Record, version string) Record {
	r.Contract = keydir.ContractPath(r.Dir, r.Space, version)
	r.Contract, _ = filepath.Abs(r.Contract) // the directory has been opened by this path
	return r
}

// OrStored returns the record with the stored contract if the file is not there, as on a colleague's machine.
func OrStored(r Record) Record {
	if version, _ := StoredVersion(r); version != "" && errors.Is(statContract(r.Contract), fs.ErrNotExist) { // loading reports the file
		return AtVersion(r, version)
	}
	return r
}

// StoredContract loads the contract that a space was last provisioned with. It returns nil if that is built in, or is not stored.
func StoredContract(d *keydir.Dir, space string) (*contract.Contract, error) {
	rec, err := Read(d.Path(), space)
	if err != nil {
		return nil, err
	}
	version, err := StoredVersion(rec)
	if err != nil || version == "" {
		return nil, err
	}
	return ContractOf(AtVersion(rec, version))
}

// ProvisionedContract returns the contract that a space was last provisioned with, as [Choice.Contract] names it. It is "" if there is no such space.
func ProvisionedContract(rec Record) (string, error) {
	version, err := StoredVersion(rec)
	switch {
	case version != "":
		return AtVersion(rec, version).Contract, nil
	case ManagedByApply(rec):
		return filepath.Join(rec.Dir, rec.Contract), nil
	}
	return rec.Contract, err
}

// Files returns the files that change when [ProvisionedContract] does.
func Files(rec Record) []string {
	return []string{filepath.Join(rec.Dir, "spaces", rec.Space, "space.yaml"), keydir.ContractsPath(rec.Dir, rec.Space)}
}

// VersionOf names the version of a built-in contract, or of one at a path.
func VersionOf(contract string) string { return Digest(Choice{Contract: contract}, Record{}) }

// ContractID identifies the contract that a space has now.
func ContractID(rec Record) string {
	stored, _ := keydir.ContractsOf(rec.Dir, rec.Space) // whoever loads the contract reports the error
	return cmp.Or(stored.Current, rec.Contract)
}

// RestoredContract is the folder beside a restored space's record that has the backup's contract, unless that is built in.
const RestoredContract = "contract"
