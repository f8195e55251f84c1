package state

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
)

// A swap orders the saves, but not the effects after them: a server takes an older JWT if it arrives later. So only the run that has the
// lease has effects, apart from revocations. It renews the lease every renewTime, and others take it after leaseTime.
const (
	leaseTime = time.Minute
	renewTime = leaseTime / 4
)

// Room in a store is checked before a run's first effect, when its credentials do not exist yet.
const (
	perUser = 800      // bytes that a credential and its records may add to the object
	spare   = 32 << 10 // bytes that are left for revocations
)

// errOvertaken ends an attempt that has had no effect.
var errOvertaken = errors.New("another run was faster")

// Reserve makes the first save fail unless the store has room for so many more credentials. The session may be nil.
func (s *Session) Reserve(credentials int) {
	if s != nil && credentials > 0 {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.reserve = spare + credentials*perUser
	}
}

func (s *Session) lease() string { return filepath.Base(s.Folder.path) }

func (s *Session) leased() bool { return s.stored.Lease == s.lease() }

// beforeEffect saves and takes the lease. A revocation needs neither first: the servers' JWT is a record of it too.
func (s *Session) beforeEffect() error {
	if s.access == Revokes || s.detached {
		return nil
	}
	return s.save(true)
}

// save stores the folder if it has changed, and takes or frees the lease.
func (s *Session) save(lease bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failed != nil || s.access == Plans {
		return s.failed
	}
	o, err := s.collect(lease || s.leased() || s.accepted)
	if err != nil {
		return s.fail(err)
	}
	o.Lease, o.Holder, o.Renewed = s.stored.Lease, s.stored.Holder, s.stored.Renewed
	same := bytes.Equal(o.text(), s.stored.text()) && maps.EqualFunc(o.files, s.stored.files, bytes.Equal)
	abandoned := o.Lease != "" && s.free() && s.access >= Edits
	switch {
	case same && lease && s.leased() && s.fresh(), same && !lease && !s.leased() && !abandoned:
		return nil
	case !s.leased() && !s.free():
		return s.fail(errChanged)
	case lease:
		o.Lease = s.lease()
	default:
		o.Lease, o.Holder, o.Renewed = "", "", 0
	}
	return s.put(o)
}

// fresh asks both clocks, because the monotonic one stands still while a laptop sleeps.
func (s *Session) fresh() bool {
	return time.Since(s.renewed) < renewTime && time.Since(s.renewed.Round(0)) < renewTime
}

// collect returns the object to save. It takes in the configuration's files only if the run has accepted them.
func (s *Session) collect(accepted bool) (object, error) {
	if accepted && s.restored {
		if err := s.collectSite(); err != nil {
			return object{}, err
		}
	}
	tree, err := readTree(s.Path(), "", nil)
	return object{s.next, tree}, err
}

func (s *Session) seal(o object) ([]byte, error) {
	data, err := o.seal(s.ctx)
	if need := len(data) + s.reserve; err == nil && need > s.limit {
		if data = s.shortenLogs(o); data != nil {
			return data, nil
		}
		return nil, exit.Refused(fmt.Errorf("the state would need %d bytes, but %s takes only %d", need, s.Pointer, s.limit),
			"a Secret has room for about 1,200 listed users; use S3 for more, see cotalctl explain team#leave-or-move-the-state")
	}
	return data, err
}

func (s *Session) put(o object) error {
	began := time.Now()
	if o.Lease == s.lease() {
		o.Renewed = began.Unix()
		if !s.leased() {
			o.Holder = describeRun(began)
		}
	}
	for {
		data, err := s.seal(o)
		var version string
		if err == nil {
			version, err = swap(s.ctx, s.store, data, s.version)
		}
		if err == nil {
			s.stored, s.version, s.renewed, s.saved, s.reserve = o, version, began, true, 0
			s.Pointer.keepCopy(data)
			return nil
		}
		if !errors.Is(err, errChanged) || !s.leased() || !s.takeDenials(&o) {
			return s.fail(err)
		}
	}
}

// describeRun names this run to one that waits for its lease.
func describeRun(since time.Time) string {
	host, _ := os.Hostname() // a run without one is still named by its command
	return fmt.Sprintf("%s on %s, since %s", files.ThisProcess(), host, textfmt.Stamp(since))
}

// fail ends the run's effects, and says what the failure of a save means.
func (s *Session) fail(err error) error {
	switch {
	case errors.Is(err, errChanged) && !s.saved:
		s.failed = errOvertaken
	case s.access == Revokes:
		s.failed = err
	case !s.saved:
		s.failed = exit.Refused(fmt.Errorf("%s; nothing was changed", err.Error()), show.HintOf(err))
	default:
		s.failed = exit.Refused(fmt.Errorf("the run stopped halfway, because the state could not be saved: %s", err.Error()),
			"run it again, and then cotalctl apply: the servers may lack a change, or have an older one")
	}
	s.cancel(s.failed)
	return s.failed
}

// keepLease renews the lease, once a save has taken it, until stop is called. It writes the last save again, since the folder may be in
// the middle of a step.
func (s *Session) keepLease() (stop func()) {
	done, ticker := make(chan struct{}), time.NewTicker(time.Second)
	go func() {
		for {
			select {
			case <-done:
				return
			case <-ticker.C:
			}
			s.mu.Lock()
			if s.failed == nil && s.leased() && !s.fresh() {
				_ = s.put(s.stored) // a failure cancels the run
			}
			s.mu.Unlock()
		}
	}()
	return func() { ticker.Stop(); done <- struct{}{} }
}
