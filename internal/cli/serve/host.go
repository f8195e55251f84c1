package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/core/space/embedded"
	"github.com/cotalctl/cotalctl/internal/tool/jobs"
)

// Host runs the directory's broker for a serve command, unless another process already does.
type Host struct {
	App      *app.App
	Life     context.Context
	end      context.CancelCauseFunc
	Embedded *embedded.Server // nil unless it runs in this process
}

// ErrHostGone means that the process that ran the NATS server or chain has ended. The setup then restarts, so that this one takes over.
var ErrHostGone = errors.New("another process has stopped serving")

// NewHost returns a host without a broker. Its Life is canceled by a signal, by a storage failure of the broker, or by Close.
func NewHost(a *app.App) *Host {
	h := &Host{App: a}
	h.Life, h.end = context.WithCancelCause(a.Ctx)
	return h
}

// Close stops the broker, if it runs in this process.
func (h *Host) Close() error {
	defer h.end(nil)
	if h.Embedded == nil {
		return nil
	}
	return h.Embedded.Shutdown()
}

// Hosted runs a service on a new Host, and returns why it ended.
func Hosted(a *app.App, serve func(*Host) error) error {
	h := NewHost(a)
	err := whyEnded(a.Ctx, h.Life, serve(h))
	return errors.Join(err, h.Close())
}

// whyEnded returns why the service stopped, or nil if a signal came first. Stopping on a full disk takes seconds, and a signal during that
// time must not hide the failure.
func whyEnded(process, life context.Context, err error) error {
	cause := context.Cause(life)
	if process.Err() != nil && (errors.Is(cause, context.Cause(process)) || errors.Is(cause, ErrHostGone)) {
		return nil
	}
	return cmp.Or(cause, err)
}

// Watch polls a URL that another process serves, and cancels with ErrHostGone when the URL refuses connections.
func (h *Host) Watch(location string) {
	u, err := url.Parse(location)
	for ticks := time.Tick(500 * time.Millisecond); err == nil; {
		select {
		case <-h.Life.Done():
			return
		case <-ticks:
		}
		if conn, err := net.DialTimeout("tcp", u.Host, Wait); err == nil {
			conn.Close()
		} else {
			h.end(ErrHostGone)
		}
	}
}

// InTurn repeats an attempt while another process is setting up the same directory. It fails at once if a stock nats-server runs there.
// Joining that server without --server is unsafe: during its restart, the service would start its own broker on the same stores.
func (h *Host) InTurn(attempt func() error) error {
	for began := time.Now(); ; time.Sleep(50 * time.Millisecond) {
		err := attempt()
		other, runs := errors.AsType[*embedded.RunningError](err)
		passing := runs && !other.Running.Stock || errors.Is(err, keydir.ErrLocked)
		if !passing || time.Since(began) > Wait || h.Life.Err() != nil {
			return err
		}
	}
}

// Locked runs f with the directory locked.
func (h *Host) Locked(dir string, f func() error) error {
	env := h.App.Env()
	env.Context = h.Life
	return space.Edit(env, dir, Wait, func(*keydir.Dir) error { return f() })
}

// FindBroker joins the directory's broker, or runs it.
func (h *Host) FindBroker(dir *keydir.Dir, flags BrokerFlags) (url string, err error) {
	if h.Embedded != nil {
		return h.Embedded.ClientURL(), nil
	}
	if running := dir.Announced(h.Life); running != nil {
		return running.URL, nil
	}
	if h.Embedded, err = HostBroker(h.Life, h.end, h.App, flags); err != nil {
		return "", err
	}
	return h.Embedded.ClientURL(), nil
}

// KeepSystem renews the system credentials of a directory whose servers run elsewhere, for as long as the host lives.
func (h *Host) KeepSystem(dir, servers string, options []nats.Option) {
	context.AfterFunc(h.Life, space.KeepSystem(h.App.Env(), space.Request{Dir: dir, Server: servers, Options: options, Timeout: Wait}, nil))
}

// BrokerAddress chooses the embedded broker's address from --broker and --listen. It prefers port 4222, where native clients and other
// instances find the broker again after a restart.
func BrokerAddress(broker, listen string) string {
	const usual, free = "127.0.0.1:4222", "127.0.0.1:-1"
	if broker != "" || strings.HasSuffix(listen, ":-1") || !AddressFree(usual) {
		return cmp.Or(broker, free)
	}
	return usual
}

// AddressFree reports whether a process could listen on an address now.
func AddressFree(address string) bool {
	listener, err := net.Listen("tcp", address)
	if err == nil {
		listener.Close()
	}
	return err == nil
}

// WebAddress parses --listen, in which ports 0 and -1 both mean any free port. It normalizes 0 to -1 in *listen.
func WebAddress(listen *string, usual int) (host, address string, err error) {
	if host, anyPort := strings.CutSuffix(*listen, ":0"); anyPort {
		*listen = host + ":-1"
	}
	host, port, err := ListenAddress("listen", *listen, usual)
	return host, net.JoinHostPort(host, strconv.Itoa(max(port, 0))), err
}

// ProvisionQuietly makes or completes a space without a plan or a question.
func ProvisionQuietly(a *app.App, request space.Request) error {
	env := a.Env()
	env.Applied = nil
	prepared, err := space.Open(env, request, space.ToProvision)
	if err != nil {
		return err
	}
	defer prepared.Close()
	change, err := jobs.Changer{}.Provisioning(env, prepared)
	if err != nil {
		return err
	}
	err = change.Drive(apply.Flags{}, true, func() error { return nil })
	if words := apply.Words(change.Verdict.Items); len(words) > 0 {
		return exit.Refused(errors.New(err.Error()), "if you intend that, first run cotalctl provision space "+change.Plan.Space+a.Reach()+flags.ForceOnly(words))
	}
	return err
}

// Wait limits each wait of one component for another. It is long because they share a machine, which may be busy.
const Wait = 30 * time.Second

// HostBroker runs and announces the directory's broker in this process. A storage failure cancels life; otherwise the process would look
// healthy while every write timed out.
func HostBroker(life context.Context, end context.CancelCauseFunc, a *app.App, flags BrokerFlags) (*embedded.Server, error) {
	d, hosted, options, err := flags.open(a, true)
	if err != nil {
		return nil, err
	}
	broker, err := embedded.Start(life, embedded.Options{Dir: d, Config: options, Lasting: true, Stopping: a.BrokerStops})
	if err != nil {
		return nil, err
	}
	stopRenewing := space.KeepSystem(a.Env(), space.Request{Dir: flags.Dir, Timeout: Wait}, broker)
	go func() {
		defer stopRenewing()
		select {
		case err := <-broker.Broken():
			end(exit.Failed(fmt.Errorf("the broker cannot write to its store: %w", err),
				"free some space or repair the disk, and run it again: the stored data is kept"))
		case <-life.Done():
		}
	}()
	hosted.Restore(a.Env(), broker)
	if err := broker.Announce(); err != nil {
		return nil, errors.Join(err, broker.Shutdown())
	}
	return broker, nil
}
