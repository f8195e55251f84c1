package state

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// hasteTime is how long a revocation waits for the store, if it has a copy to act on meanwhile.
const hasteTime = 2 * time.Second

// Detached reports whether the command must leave the records as they are, because another run has the lease or the store is away. Only a
// denial that it defers is saved. The session may be nil.
func (s *Session) Detached() bool { return s != nil && s.detached }

// answer is the result of a store's Get.
type answer struct {
	data    []byte
	version string
	err     error
}

// hurry is the loop of [Pointer.Use] for a command that takes access away. It waits for no lease. If the store is slow or away, it first runs
// the command on the last copy.
func (c *client) hurry(ctx context.Context, run func(context.Context, *Session) error) (err error) {
	answers := make(chan answer, 1)
	asking, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		var a answer
		if c.store, c.limit, a.err = c.Pointer.open(ctx); a.err == nil {
			a.data, a.version, a.err = get(asking, c.store)
		}
		answers <- a
	}()
	a, answered := within(answers, hasteTime)
	if away := !answered || a.err != nil && !errors.Is(a.err, fs.ErrNotExist); away && ctx.Err() == nil && c.openCopy(ctx) {
		why := "does not answer"
		if errors.Is(a.err, errOtherRepository) {
			why = "is in another repository"
		}
		fmt.Fprintf(c.notes, "cotalctl: note: the store of %s %s, so this run uses the last copy of the state\n", c.Pointer, why)
		if err = c.attempt(ctx, run); c.access != Revokes {
			return err
		}
		if !answered {
			a, answered = within(answers, retry.Given(ctx, storeTime))
		}
		if !answered || a.err != nil {
			return errors.Join(err, errUnrecorded(cmp.Or(a.err, errors.New("the store does not answer"))))
		}
	} else if !answered {
		a = <-answers
	}
	for err = c.take(a.data, a.version, a.err); err == nil; err = c.read(ctx) {
		if err = c.attempt(ctx, run); !errors.Is(err, errOvertaken) {
			break
		}
	}
	return err
}

// Record has write change the space directory after a command that [Peeks]. Its revocation waits for no lease, but the record of it does.
func (s *Session) Record(write func(dir string) error) { s.records = append(s.records, write) }

// saveRecords only warns if it fails, because the revocation holds on the servers.
func (c *client) saveRecords(ctx context.Context) {
	if len(c.records) == 0 {
		return
	}
	err := errors.New("the state cannot be saved now")
	if !c.copied {
		c.access = Edits
		err = c.inTurn(ctx, func(_ context.Context, s *Session) error {
			return errors.Join(slice.Map(c.records, func(write func(string) error) error { return write(s.Path(Dir)) })...)
		})
	}
	if err != nil {
		fmt.Fprintf(c.notes, "cotalctl: warning: repeat this after a restore, because it is not on record: %s\n", err)
	}
}

func within(answers <-chan answer, limit time.Duration) (answer, bool) {
	select {
	case a := <-answers:
		return a, true
	case <-time.After(limit):
		return answer{}, false
	}
}

func errUnrecorded(cause error) error {
	return exit.Refused(fmt.Errorf("the revocation is not recorded in the state: %s", cause.Error()),
		"it holds on the servers that have it; run it again when the state can be saved, or a server that loses its resolver's folder admits the user again")
}

// unrecorded returns the error of a command whose last save has failed. result is the command's own.
func (s *Session) unrecorded(result, err error) error {
	if s.access != Revokes || errors.Is(err, errOvertaken) {
		return err
	}
	return errors.Join(result, errUnrecorded(err))
}

// isDenial reports whether a file of the state is a deferred denial.
func isDenial(name string) bool {
	is, _ := path.Match(path.Join(Dir, "spaces", "*", keydir.WaitingFolder, "*.json"), name) // the pattern is valid
	return is
}

// finishDetached saves only the revocations that the run has left in denials/. The other files, and another run's lease, stay as they are.
func (s *Session) finishDetached(result error) error {
	tree, err := readTree(s.Path(), "", isDenial)
	if s.copied || err != nil {
		return cmp.Or(result, err)
	}
	o := object{s.stored.header, maps.Clone(s.stored.files)}
	maps.Copy(o.files, tree)
	if len(o.files) == len(s.stored.files) {
		return result
	}
	if s.stored.Holder == "" { // its next save would fail
		return s.unrecorded(result, errors.New("a run of an earlier release has the lease"))
	}
	if err := s.put(o); err != nil {
		return s.unrecorded(result, err)
	}
	return result
}

// takeDenials lets the holder of the lease go on after a revocation has saved meanwhile. It adds that run's denials to the folder and to o.
// It returns false if anything else has changed.
func (s *Session) takeDenials(o *object) bool {
	data, version, err := get(context.WithoutCancel(s.ctx), s.store)
	if err != nil {
		return false
	}
	now, err := s.Pointer.unseal(data, s.identities)
	if err != nil || !bytes.Equal(now.text(), s.stored.text()) {
		return false
	}
	added := map[string][]byte{}
	for name, text := range now.files {
		if had, there := s.stored.files[name]; !there && isDenial(name) {
			added[name] = text
		} else if !there || !bytes.Equal(had, text) {
			return false
		}
	}
	if len(now.files) != len(s.stored.files)+len(added) {
		return false
	}
	o.files = maps.Clone(o.files)
	for name, text := range added {
		if files.MkdirAll(s.Path(path.Dir(name))) != nil || files.Replace(s.Path(name), text) != nil {
			return false
		}
		o.files[name] = text
	}
	s.stored, s.version = now, version
	return true
}
