package conf

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/nats/natsconf"
)

// staged is a temporary file that is written next to path, and will be renamed to it.
type staged struct{ temporary, path string }

func sameFile(a, b string) bool {
	first, _ := os.Stat(a)
	second, _ := os.Stat(b)
	return os.SameFile(first, second)
}

// writeChange stages all files before it renames any, so that a full disk changes nothing.
func (r *rollout) writeChange() error {
	if r.change == nil {
		return r.recordRename()
	}
	return r.withStaged(r.replace)
}

// recordRename writes the record if the policy has renamed an account, which changes no configuration.
func (r *rollout) recordRename() error {
	if maps.Equal(r.rec.Accounts, r.accounts) {
		return nil
	}
	r.rec.setAccounts(r.accounts)
	return target.InTurn(r.begin, r.writeRecord)
}

func (r *rollout) begin() error { return r.state.Begin(r.Request) }

// withStaged stages all files of the change, and afterwards removes those that were not renamed.
func (r *rollout) withStaged(then func([]staged) error) error {
	if err := r.beforeEffect(); err != nil { // other runs use the same temporary names
		return err
	}
	var files []staged
	for _, path := range r.change.order {
		file, err := r.stage(path)
		if file.temporary != "" {
			defer os.Remove(file.temporary)
		}
		if err != nil {
			return notWritten(path, err)
		}
		files = append(files, file)
	}
	return then(files)
}

// replace writes the record, and then renames the files.
func (r *rollout) replace(files []staged) error {
	restore, err := r.state.Snapshot(r.Request, recordFile, ".gitignore")
	if err != nil {
		return err
	}
	if err := target.InTurn(r.step("staged"), r.begin, r.recordChange, r.beforeEffect); err != nil {
		return err
	}
	if err := r.conf.unchanged(); err != nil {
		return errors.Join(err, restore())
	}
	if err := r.rename(files, restore); err != nil {
		return err
	}
	r.rec.Leaving = nil
	return r.writeRecord()
}

// rename moves the staged files into place. If the first rename fails, it calls restore.
func (r *rollout) rename(list []staged, restore func() error) error {
	for i, file := range list {
		if err := files.Rename(file.temporary, file.path); err != nil && i == 0 {
			return errors.Join(notWritten(file.path, err), restore())
		} else if err != nil {
			return exit.Failed(err, "run it again to write the remaining files")
		}
		if err := cmp.Or(files.SyncDir(filepath.Dir(file.path)), r.Step(filepath.Base(file.path))); err != nil {
			return err
		}
	}
	return nil
}

func notWritten(path string, err error) error {
	return exit.Failed(fmt.Errorf("write %s: %w; nothing was changed", path, err),
		"the file is replaced by a rename, which needs free space and write access to the folder; run this as the file's owner or root")
}

// stage writes the new text beside the file that a path leads to, with the same owner, mode and attributes.
func (r *rollout) stage(path string) (file staged, err error) {
	for _, other := range sorted.Keys(r.conf.texts) {
		if other != path && sameFile(other, path) {
			return file, fmt.Errorf("it is also included as %s", other)
		}
	}
	if file.path, err = filepath.EvalSymlinks(path); err != nil {
		return file, err
	}
	info, err := os.Stat(file.path)
	if err != nil {
		return file, err
	}
	file.temporary = filepath.Join(filepath.Dir(file.path), "."+filepath.Base(file.path)+"."+r.Policy.Name+".tmp")
	_ = os.Remove(file.temporary) // left by a killed run; if this fails, CreatePrivate reports it
	f, err := files.CreatePrivate(file.temporary)
	if err != nil {
		return file, err
	}
	_, err = f.WriteString(r.change.texts[path])
	return file, cmp.Or(err, files.KeepOwner(f, info), copyAttributes(file.path, file.temporary), f.Chmod(info.Mode()), f.Sync(), f.Close())
}

// unchanged fails if a file has changed since it was read. That can happen because text editors ignore apply's lock.
func (s *config) unchanged() error {
	for _, path := range sorted.Keys(s.texts) {
		if data, err := natsconf.ReadFile(path); err != nil || string(data) != s.texts[path] {
			return exit.Refused(fmt.Errorf("%s was edited while apply ran; nothing was changed", path), "run it again")
		}
	}
	return nil
}
