package keydir

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/nats/greeting"
)

const infoTimeout = 2 * time.Second

// Running describes a running broker.
type Running struct {
	PID      int    `json:"pid"`
	URL      string `json:"url"`       // nats://host:port
	ServerID string `json:"server_id"` // detects another server on a reused port
	Stock    bool   `json:"-"`         // a stock nats-server, and not the built-in broker

	WebSocket string `json:"websocket,omitempty"` // ws://host:port, if that listener is open

	// A broker's TLS certificate is for its public name. Commands on this machine dial an address instead, so they check the certificate's digest.
	Pin    string `json:"pin,omitempty"`    // SHA-256 of the certificate, in hex
	Client string `json:"client,omitempty"` // a client certificate and its key in PEM, which only this run of the broker accepts
}

// BrokerLock is the lock that a process must hold to run a broker on the directory.
type BrokerLock struct {
	dir    *Dir
	unlock *func() // nil after Release; a pointer keeps this released type comparable
}

// AcquireBroker locks the broker's stores, because two brokers on one store would both start and lose acknowledged messages. It returns the
// lock, or else the broker that already runs on the directory and answers. If another process may be using the stores and no broker is
// found within wait, it returns ErrLocked. While the lock is held, a stock nats-server cannot write its pid file and so does not start.
func (d *Dir) AcquireBroker(ctx context.Context, wait time.Duration) (*BrokerLock, *Running, error) {
	defer retry.Mention(ctx, "the broker of the directory to start or stop")()
	waiting, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	for {
		lock, running, err := d.tryBroker(ctx)
		if !errors.Is(err, ErrLocked) {
			return lock, running, err
		}
		if retry.Sleep(waiting, lockRetry) != nil {
			return nil, nil, err
		}
	}
}

// tryBroker is one attempt of AcquireBroker.
func (d *Dir) tryBroker(ctx context.Context) (*BrokerLock, *Running, error) {
	if err := checkRegular(d.join(brokerLock)); err != nil {
		return nil, nil, fmt.Errorf("broker lock: %w", err)
	}
	unlock, err := files.TryLock(d.join(brokerLock))
	if err != nil && !errors.Is(err, files.ErrLocked) {
		return nil, nil, fmt.Errorf("broker lock: %w", err)
	}
	if err != nil { // another process has the lock
		if r := d.Announced(ctx); r != nil {
			return nil, r, nil
		}
		if r, err := d.findStockServer(ctx); err == nil && r != nil { // the process that has the lock may only be looking for a server too
			return nil, r, nil
		}
		return nil, nil, exit.WithHint(fmt.Errorf("%s: %w: another process runs its broker at an unknown address", d.path, ErrLocked),
			"wait for that command to finish, or name its broker with --server; if a broker hangs, restart it")
	}
	running, err := d.findStockServer(ctx)
	if err == nil && running == nil {
		err = d.blockStockServer()
	}
	if err != nil || running != nil {
		unlock()
		return nil, running, err
	}
	lock := &BrokerLock{dir: d, unlock: &unlock}
	if err := files.Remove(d.join(brokerFile)); err != nil { // a killed broker may have left its record
		return nil, nil, errors.Join(fmt.Errorf("broker record: %w", err), lock.Release())
	}
	return lock, nil, nil
}

// brokerRecord is the content of broker.json.
type brokerRecord struct {
	Running
	Dir string `json:"dir,omitempty"` // where the directory was when the broker started
}

// readBroker returns the zero value if the directory at path has no usable record.
func readBroker(path string) (r brokerRecord) {
	if text, err := readRegular(filepath.Join(path, brokerFile)); err != nil || json.Unmarshal(text, &r) != nil {
		return brokerRecord{}
	}
	return r
}

// RecordedBroker is [Dir.Announced] without the check that the broker answers. It returns the zero value if there is no record.
func RecordedBroker(path string) Running { return readBroker(path).Running }

// MovedFrom returns the directory's old path, if the directory was moved and the running broker still keeps its stores there.
func (d *Dir) MovedFrom(ctx context.Context) string {
	r := readBroker(d.path)
	if r.URL == "" {
		return ""
	}
	there, _ := os.Stat(r.Dir) // on an error the info is nil, which SameFile treats as different
	here, _ := os.Stat(d.path)
	if os.SameFile(here, there) || d.Announced(ctx) == nil {
		return ""
	}
	return r.Dir
}

// Announce records the running broker, so that other commands connect to it.
func (l *BrokerLock) Announce(r Running) error {
	text, err := json.Marshal(brokerRecord{r, l.dir.path})
	if err != nil {
		return fmt.Errorf("broker record: %w", err)
	}
	return files.Replace(l.dir.join(brokerFile), append(text, '\n'))
}

// Release removes the record and the lock, and lets a stock server start again. Call it after the broker's stores are closed.
func (l *BrokerLock) Release() error {
	if l.unlock == nil {
		return nil
	}
	defer (*l.unlock)()
	l.unlock = nil
	err := os.Remove(l.dir.join(brokerFile))
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return errors.Join(err, l.dir.unblockStockServer())
}

// Announced returns the recorded broker if it answers with the recorded id. It returns nil if the record is outdated.
func (d *Dir) Announced(ctx context.Context) *Running {
	r := RecordedBroker(d.path)
	u, err := url.Parse(r.URL)
	if err != nil || r.URL == "" {
		return nil
	}
	info, err := askServer(ctx, u.Host)
	if err != nil || info.ID != r.ServerID {
		return nil
	}
	return &r
}

// Serving returns the built-in or stock server that answers on the directory, or nil. Unlike [Dir.RunningBroker], it takes no lock, so it
// cannot get in the way of a server that is starting.
func (d *Dir) Serving(ctx context.Context) *Running {
	running := d.Announced(ctx)
	if running == nil {
		running, _ = d.findStockServer(ctx) // an error means that no server is identified yet
	}
	return running
}

// Expect records that this process is starting a broker for clients. Call it before the accounts are read.
func (l *BrokerLock) Expect() error { return l.Announce(Running{PID: os.Getpid()}) }

// Awaited reports whether a server for clients is starting or running on the directory, whether or not it answers. A server that starts after this
// call reads the accounts as they are now.
func Awaited(ctx context.Context, d *Dir) bool {
	if pid := RecordedBroker(d.path).PID; pid > 0 && lookUp(pid).alive {
		return true
	}
	running, err := d.findStockServer(ctx)
	return running != nil || err != nil
}

// askServer reads the INFO of the server at HOST:PORT, without sending a credential.
func askServer(ctx context.Context, address string) (greeting.Info, error) {
	defer retry.Mention(ctx, "the broker at "+address)()
	ctx, cancel := context.WithTimeout(ctx, infoTimeout)
	defer cancel()
	return greeting.Way{}.Read(ctx, address)
}

// RunningBroker returns the broker that runs on the directory, or nil if none does. It fails like [Dir.AcquireBroker], and keeps no lock.
func (d *Dir) RunningBroker(ctx context.Context) (*Running, error) {
	lock, running, err := d.tryBroker(ctx)
	if lock != nil {
		err = lock.Release()
	}
	return running, err
}
