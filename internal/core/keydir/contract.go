package keydir

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// If a space was provisioned with a contract from a file or a folder, the space keeps the contract's text. contract.json names the current version,
// and is written after that version's files.
const (
	contractsFile   = "contract.json"
	contractsFolder = "contracts"
	contractsSchema = "cotalctl/contract-record/v1"
)

// Contracts says which versions of its contract a space has. The name of a version is a digest, or DIGEST/FILE for a policy. The version of a
// built-in contract has the contract's name.
type Contracts struct {
	Schema  string `json:"schema"`
	Current string `json:"current"`
	First   string `json:"first"` // also the version of credentials whose record names no version
}

func contractsRel(space string) string { return filepath.Join("spaces", space, contractsFile) }

// ContractPath returns the path of a version's file or folder.
func ContractPath(dir, space, version string) string {
	return filepath.Join(dir, "spaces", space, contractsFolder, filepath.FromSlash(version))
}

// ContractsOf reads a space's contract.json. The result is zero if that file is missing, as in the directory of an earlier release.
func ContractsOf(dir, space string) (c Contracts, err error) {
	d := &Dir{path: dir}
	there, err := d.readJSON(contractsRel(space), &c)
	valid := c.Schema == contractsSchema && filepath.IsLocal(c.Current) && filepath.IsLocal(c.First)
	if there && !valid { // there is false after an error
		err = fmt.Errorf("%s is not a record of the format %s", d.join(contractsRel(space)), contractsSchema)
	}
	if err != nil {
		return Contracts{}, exit.WithHint(err, "remove the file, and run cotalctl provision space "+space)
	}
	return c, nil
}

// ContractVersion returns the name of the version that has these files. texts is keyed by path, or by file name for a policy, which is one file.
func ContractVersion(texts map[string][]byte, policy bool) string {
	var all strings.Builder
	for _, name := range sorted.Keys(texts) {
		fmt.Fprintf(&all, "%q %d %s", name, len(texts[name]), texts[name])
	}
	version := digest(all.String())[:16]
	if policy {
		version += "/" + sorted.Keys(texts)[0]
	}
	return version
}

// StoreContract makes a version the current version. It deletes earlier versions, except the previous version, which a running command may be
// reading, and the versions that unexpired credentials were issued under.
func StoreContract(d *Dir, space, version string, texts map[string][]byte, now time.Time) error {
	was, err := ContractsOf(d.path, space)
	if err != nil || was.Current == version {
		return err
	}
	folder := func(version string) string {
		name, _, _ := strings.Cut(version, "/")
		return name
	}
	all := filepath.Join("spaces", space, contractsFolder)
	next := Contracts{Schema: contractsSchema, Current: version, First: cmp.Or(was.First, version)}
	if err := d.writeTree(filepath.Join(all, folder(version)), texts); err != nil {
		return err
	}
	if err := d.writeJSON(contractsRel(space), next); err != nil || was.Current == "" { // a first version leaves nothing to delete
		return err
	}
	issued, err := d.Issued(space, now)
	if err != nil {
		return err
	}
	needed := map[string]bool{folder(version): true, folder(was.Current): true}
	for _, i := range issued {
		needed[folder(cmp.Or(i.Contract, next.First))] = true
	}
	names, err := d.list(all)
	for _, name := range names {
		if !needed[name] {
			err = errors.Join(err, d.remove(filepath.Join(all, name)))
		}
	}
	return err
}

// ContractsPath returns the path of a space's contract.json.
func ContractsPath(dir, space string) string { return filepath.Join(dir, contractsRel(space)) }
