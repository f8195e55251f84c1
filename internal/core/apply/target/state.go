package target

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/matrix"
)

const (
	appliedFile   = "policy.yaml"
	previousFile  = "previous.yaml"
	returningFile = "returning.yaml" // the policy that --previous applies while a run is unfinished
)

// State is the folder in which apply keeps its records of one policy.
type State struct{ Home, Policy string }

// Path is a file in the folder.
func (s State) Path(name string) string { return filepath.Join(s.Home, s.Policy, name) }

// Read returns nil for a file that does not exist.
func (s State) Read(name string) ([]byte, error) {
	data, err := ReadFile(s.Path(name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return data, err
}

// Write replaces a file, private to this user, as one step of the request.
func (s State) Write(req Request, name string, data []byte) error {
	if old, err := s.Read(name); err == nil && old != nil && bytes.Equal(old, data) {
		return nil
	}
	if err := files.MkdirAll(s.Path("")); err != nil {
		return err
	}
	if err := files.Replace(s.Path(name), data); err != nil {
		return err
	}
	return req.Step(filepath.Base(s.Home) + "/" + s.Policy + "/" + name)
}

// WriteJSON is Write for a value that is stored as indented JSON.
func (s State) WriteJSON(req Request, name string, v any) error {
	data, err := json.MarshalIndent(v, "", " ")
	if err != nil {
		return err
	}
	return s.Write(req, name, append(data, '\n'))
}

// AppliedText is the text of the policy as it was last applied, or nil.
func (s State) AppliedText() ([]byte, error) { return s.Read(appliedFile) }

// Current is the path of that text.
func (s State) Current() (string, error) { return show.Relative(s.Path(appliedFile)), nil }

// Applied is the policy as it was last applied, or nil.
func (s State) Applied() (*contract.Contract, error) {
	text, err := s.Read(appliedFile)
	if text == nil || err != nil {
		return nil, err
	}
	path := show.Path(s.Path(appliedFile))
	policy, err := matrix.ParsePolicy(path, text)
	if err != nil {
		return nil, exit.Failed(fmt.Errorf("the policy as it was last applied cannot be read: %s", err.Error()),
			"restore "+path+" from a backup or from version control")
	}
	return policy, nil
}

// Begin must be called before a run's first change. It lets --previous undo the run after a kill (or finish it, if the run was itself a
// --previous run). It also tells the next run under which policy the existing consumers were made.
func (s State) Begin(req Request) error {
	if req.Begins != nil {
		if err := req.Begins(); err != nil {
			return err
		}
	}
	h, err := s.readHistory(req)
	switch {
	case err != nil || bytes.Equal(h.applied, req.Text) && len(req.AdoptLogins) == 0:
		return err
	case bytes.Equal(h.applied, req.Text), req.KeepsPrevious():
	case h.applied != nil && req.Returning:
		err = s.Write(req, returningFile, req.Text)
	case req.Before != nil:
		err = s.Write(req, returningFile, req.Before)
	case h.applied != nil:
		err = s.Write(req, returningFile, h.applied)
	}
	if err != nil {
		return err
	}
	return s.writeHistory(req, h)
}

// Snapshot returns a function that undoes Begin and the writes of the named files, for a run that is refused after them.
func (s State) Snapshot(req Request, names ...string) (restore func() error, err error) {
	var steps []func() error
	for _, name := range append(names, returningFile, historyFile) {
		data, err := s.Read(name)
		if err != nil {
			return nil, err
		}
		steps = append(steps, func() error {
			if data == nil {
				return os.RemoveAll(s.Path(name))
			}
			return s.Write(req, name, data)
		})
	}
	return func() error { return InTurn(steps...) }, nil
}

// Record stores the request's policy as the applied one, and keeps the policy that it replaces for --previous.
func (s State) Record(req Request) error {
	old, err := s.Read(appliedFile)
	if err == nil {
		err = s.Begin(req)
	}
	previous := old
	if err == nil && !req.Returning && (old == nil || req.Before != nil) { // this run, or a killed one, has described the logins that it takes over
		previous, err = s.Read(returningFile)
	}
	if err == nil && previous != nil && !bytes.Equal(old, req.Text) && !req.KeepsPrevious() {
		err = s.Write(req, previousFile, previous)
	}
	if err != nil {
		return err
	}
	return s.Write(req, appliedFile, req.Text)
}

// KeepsPrevious reports whether the run stands in for a refused --previous, which must still lead to the same policy.
func (r Request) KeepsPrevious() bool { return r.Interim && r.Returning }

// Unfinished reports whether a run has begun to change the policy, and none has finished since.
func (s State) Unfinished() bool {
	_, err := os.Lstat(s.Path(returningFile))
	return err == nil
}

// Settle marks the run as finished, by removing returningFile.
func (s State) Settle() error {
	if !s.Unfinished() {
		return nil
	}
	return os.Remove(s.Path(returningFile))
}

// Previous is the path of the policy that --previous applies.
func (s State) Previous() (string, error) {
	for _, name := range []string{returningFile, previousFile} {
		if _, err := os.Lstat(s.Path(name)); !errors.Is(err, fs.ErrNotExist) {
			return show.Relative(s.Path(name)), err
		}
	}
	return "", exit.Refused(fmt.Errorf("%s holds no earlier version of policy %s", show.Path(s.Home), s.Policy),
		"a version is kept when apply replaces it; name the same target as in that run")
}

// Reverts reports whether a policy says the same as the one that --previous applies.
func (s State) Reverts(next *contract.Contract) bool {
	path, _ := s.Previous() // without one, nothing loads
	previous, err := matrix.LoadFile(path)
	all := func(contract.Found) bool { return true } // so that the users as found are compared too
	previous = contract.WithReturned(previous, all)
	next = contract.WithReturned(next, all)
	return err == nil && len(apply.Diff(previous, next))+len(apply.UserDiff(previous, next)) == 0
}

// Policies names the policies that were applied to the target with this home.
func Policies(home string) ([]string, error) {
	entries, err := os.ReadDir(home)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var names []string
	for _, e := range entries {
		if _, err := os.Lstat(State{home, e.Name()}.Path(appliedFile)); err == nil {
			names = append(names, e.Name())
		}
	}
	return names, err
}

// Lock locks a home directory against other runs until unlock is called. A plan-only run creates no lock file and needs no write access.
func Lock(req Request, home string) (unlock func(), err error) {
	path := filepath.Join(home, ".lock")
	switch _, err := ReadFile(path); {
	case err != nil && req.PlanOnly:
		return func() {}, nil
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return nil, err
	}
	if err := files.MkdirAll(home); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(req.Context, retry.Limit(req.Context, req.Timeout))
	defer cancel()
	unlock, err = files.Lock(ctx, path)
	if errors.Is(err, context.DeadlineExceeded) {
		return nil, exit.Failed(fmt.Errorf("%s holds %s", files.Holder(path), show.Path(path)), "wait for it to finish, then run it again")
	}
	return unlock, err
}
