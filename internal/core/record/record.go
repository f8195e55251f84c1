package record

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/matrix"
)

// Record is a space's space.yaml and its location. Contract is "" if the space does not exist.
type Record struct {
	keydir.SpaceInfo
	Dir, Space string
}

// ContractOf loads the contract that the record names. If the contract's files are missing, it loads the copy stored in the directory. It fails if
// the recorded path now contains a contract with another name.
func ContractOf(r Record) (*contract.Contract, error) {
	if ManagedByApply(r) {
		return matrix.LoadFile(show.Relative(filepath.Join(r.Dir, r.Contract)))
	}
	r = OrStored(r)
	info, err := os.Stat(r.Contract)
	isPolicyFile := err == nil && !info.IsDir()
	if filepath.IsAbs(r.Contract) && !isPolicyFile {
		if err := statContract(r.Contract); err != nil && !errors.Is(err, fs.ErrPermission) { // loading reports a denied permission
			return nil, ErrContractMoved(r)
		}
	}
	c, err := sharedContract(r.Contract)
	if err != nil {
		return nil, err
	}
	if r.Name != "" && r.Name != c.Name {
		return nil, exit.Refused(fmt.Errorf("space %s: the contract is %q at %s, but the space was provisioned with %q (%s)",
			r.Space, c.Name, r.Contract, r.Name, r.file()),
			"put it back, or name its new path: "+r.setContractCommand("DIR"))
	}
	return c, nil
}

// ErrContractMoved returns the error for a contract that is no longer at the recorded path.
func ErrContractMoved(r Record) error {
	return exit.Failed(fmt.Errorf("the contract of space %s is not at %s, the path recorded in %s", r.Space, r.Contract, r.file()),
		"where it was moved, name its new place: "+r.setContractCommand(r.contractHint()))
}

func (r Record) file() string {
	return show.Path(filepath.Join(r.Dir, "spaces", r.Space, "space.yaml"))
}

func (r Record) setContractCommand(contract string) string {
	return "cotalctl provision space " + r.Space + " --dir " + show.Arg(r.Dir) + " --contract " + contract
}

// embeddedContracts caches the embedded contracts that records have named. Callers must not modify them.
var embeddedContracts sync.Map

// sharedContract loads an embedded contract only once per process. It reads any other contract on each call, because the files may change.
func sharedContract(name string) (*contract.Contract, error) {
	if !BuiltIn(name) {
		return LoadContract(name)
	}
	load, _ := embeddedContracts.LoadOrStore(name, sync.OnceValues(func() (*contract.Contract, error) { return LoadContract(name) }))
	return load.(func() (*contract.Contract, error))()
}

// contractFile marks a directory as a contract.
const contractFile = "contract.yaml"

// statContract fails unless a policy file or a contract directory is at path.
func statContract(path string) error {
	info, err := os.Stat(path)
	if err == nil && info.IsDir() {
		_, err = os.Stat(filepath.Join(path, contractFile))
	}
	return err
}

// ContractName returns the name of the recorded contract. It is "" if an older release recorded only a path.
func ContractName(r Record) string {
	if BuiltIn(r.Contract) {
		return r.Contract
	}
	return r.Name
}

// ManagedByApply reports whether apply manages the space. If so, space.yaml points to the directory's own copy of the policy.
func ManagedByApply(r Record) bool { return r.Contract == filepath.ToSlash(keydir.PolicyFile(r.Space)) }

// ErrMigrating is wrapped by the error for a space that is being moved or restored, or has moved.
var ErrMigrating = errors.New("away")

// Here fails if the space is being moved or restored, or has moved; the field Away then gives the reason. A change made in this directory would not
// reach the space's new location.
func (r Record) Here() error {
	if r.Away == "" {
		return nil
	}
	return exit.Refused(fmt.Errorf("space %s is %w from %s: %s", r.Space, ErrMigrating, show.Path(r.Dir), r.Away),
		"use the directory that has the space; to finish an interrupted move or restore, run its command again")
}

// Is reports whether the space uses the named contract.
func (r Record) Is(name string) bool { return ContractName(r) == name }

// Home returns the folder that contains one subfolder for each space of the directory dir.
func Home(dir string) string { return filepath.Join(dir, "spaces") }

// Folder returns the folder that contains a space's records and log.
func Folder(d *keydir.Dir, space string) string { return filepath.Join(Home(d.Path()), space) }
