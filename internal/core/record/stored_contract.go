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

// ContractFiles reads a policy file or the files of a contract, and reports which it was. It skips unreadable files, because loading reports them.
func ContractFiles(path string) (texts map[string][]byte, policy bool) {
	info, err := os.Stat(path)
	if isPolicyFile := err == nil && !info.IsDir() && !BuiltIn(path); !isPolicyFile {
		texts, _ = matrix.Files(path)
		return texts, false
	}
	files, err := policyfiles.Read(path) // does not consume the input if path is a pipe
	if err != nil {
		return nil, false
	}
	text, _ := source.Text(path, policyfiles.Text(files))
	return map[string][]byte{filepath.Base(path): text}, true
}

// BuiltIn reports whether name is the name of an embedded contract.
func BuiltIn(name string) bool { return slices.Contains(matrix.EmbeddedNames(), name) }

// VersionOr returns version. If version is "" and the contract is built in, it returns the contract's name, which serves as the version.
func VersionOr(version, contract string) string {
	if version == "" && BuiltIn(contract) {
		return contract
	}
	return version
}

// AtEarlierVersion is like [AtVersion] for an earlier version of the space's contract. It clears Name, because that version may have another name. A
// built-in contract is stored only when the space stops using it, so the embedded copy is used if there is no stored copy.
func AtEarlierVersion(r Record, version string) Record {
	r = AtVersion(r, version)
	r.Name = ""
	if BuiltIn(version) && statContract(r.Contract) != nil {
		r.Contract = version
	}
	return r
}

// StoredVersion returns the version of the contract that the space was last provisioned with. It returns "" for an embedded contract, for an applied
// policy, and if an earlier release of cotalctl provisioned the space.
func StoredVersion(r Record) (string, error) {
	if !filepath.IsAbs(r.Contract) {
		return "", nil
	}
	stored, err := keydir.ContractsOf(r.Dir, r.Space)
	return stored.Current, err
}

// AtVersion returns the record with Contract set to the path of a stored version.
func AtVersion(r Record, version string) Record {
	r.Contract = keydir.ContractPath(r.Dir, r.Space, version)
	r.Contract, _ = filepath.Abs(r.Contract) // cannot fail, because the directory was opened by this path
	return r
}

// OrStored points the record to the stored copy of its contract if the original is missing, as on a colleague's machine.
func OrStored(r Record) Record {
	if version, _ := StoredVersion(r); version != "" && errors.Is(statContract(r.Contract), fs.ErrNotExist) { // loading reports an error
		return AtVersion(r, version)
	}
	return r
}

// StoredContract loads the contract that a space was last provisioned with. It returns nil if that contract is built in or is not stored.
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

// ProvisionedContract returns the name or path of the contract that a space was last provisioned with, or "" if there is no such space.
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

// Files returns the files that change whenever the result of [ProvisionedContract] changes.
func Files(rec Record) []string {
	return []string{filepath.Join(rec.Dir, "spaces", rec.Space, "space.yaml"), keydir.ContractsPath(rec.Dir, rec.Space)}
}

// VersionOf returns the version of a contract, which is given by its built-in name or by its path.
func VersionOf(contract string) string { return Digest(Choice{Contract: contract}, Record{}) }

// ContractID identifies the contract that a space has now.
func ContractID(rec Record) string {
	stored, _ := keydir.ContractsOf(rec.Dir, rec.Space) // loading the contract reports the error
	return cmp.Or(stored.Current, rec.Contract)
}

// RestoredContract is the folder, next to a restored space's record, that contains the backup's contract unless the contract is built in.
const RestoredContract = "contract"
