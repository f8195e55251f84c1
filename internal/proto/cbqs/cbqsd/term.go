package cbqsd

import (
	"context"
	"errors"
	"net"
	"slices"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/cbqs/chain"
	"github.com/cotalctl/cotalctl/broker/cbqs/native"
	"github.com/cotalctl/cotalctl/broker/cbqs/queue"
	"github.com/cotalctl/cotalctl/broker/cbqs/socket"
	"github.com/cotalctl/cotalctl/broker/cbqs/store"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/nats/lasting"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

const retryWait = 250 * time.Millisecond

// term is one period as the writer. All of its state is dropped when it ends, because another writer may then change the store.
type term struct {
	ctx     context.Context // ends with the term; its cause says why
	end     context.CancelCauseFunc
	store   *store.Store
	chain   *chain.Cache
	queues  *queue.Queues
	sockets *socket.Handler
	native  *native.Service // nil without Servers.Native
	front   *nats.Conn      // likewise
	closers []func()
}

// onEnd registers f to run when the term ends. The functions run in reverse order.
func (t *term) onEnd(f func()) { t.closers = append(t.closers, f) }

// fatal marks an error that another attempt would only repeat.
type fatal struct{ error }

// run returns nil when life ends, or a fatal error.
func (i *Instance) run(life context.Context) error {
	var warned time.Time
	for {
		err := i.runTerm(life)
		if f, ok := errors.AsType[fatal](err); ok {
			return f.error
		}
		switch {
		case life.Err() != nil:
			return nil
		case errors.Is(err, store.ErrFenced):
			i.log.Warn("this instance drops its sessions, and reopens the store", "cause", err)
		case time.Since(warned) > time.Minute:
			warned = time.Now()
			i.log.Warn("waiting for the servers", "error", err)
		}
		if retry.Sleep(life, retryWait) != nil {
			return nil
		}
	}
}

// runTerm waits as a standby, then serves as the writer. It returns the reason why the term ended.
func (i *Instance) runTerm(life context.Context) error {
	t := &term{}
	t.ctx, t.end = context.WithCancelCause(life)
	defer func() {
		t.end(nil)
		i.role.Store(Starting)
		i.retire(t)
		for _, f := range slices.Backward(t.closers) {
			f()
		}
	}()
	if err := i.open(t); err != nil {
		t.end(explain(err)) // no effect if the term has already ended
		return context.Cause(t.ctx)
	}
	i.term.Store(t)
	i.become(t, Writer)
	select {
	case <-t.ctx.Done():
		return context.Cause(t.ctx)
	case <-t.store.Done():
		return t.store.Err()
	}
}

func (i *Instance) become(t *term, role Role) {
	i.log.Info("new role", "role", role, "endpoint", i.Endpoint)
	if i.config.Became != nil {
		if err := i.config.Became(i, role); err != nil {
			t.end(fatal{err})
			return
		}
	}
	i.role.Store(role)
}

func (i *Instance) open(t *term) error {
	c := i.config
	conn, err := i.dial(t, "store")
	if err != nil {
		return err
	}
	var front *nats.Conn
	if c.Servers.Native {
		if front, err = i.dial(t, "front"); err != nil {
			return err
		}
	}
	i.connected = true
	if err := i.checkServers(t, conn); err != nil {
		return err
	}
	t.store, err = store.Acquire(t.ctx, store.Config{Conn: conn, Space: c.Servers.Space, Takeover: c.Takeover, Log: i.log,
		Standby: func() { i.become(t, Standby) }})
	if err != nil {
		return err
	}
	t.onEnd(t.store.Close)
	if err := i.openChain(t, conn); err != nil {
		return err
	}
	t.queues = queue.New(queue.Config{Store: t.store, Chain: t.chain, Keys: c.Keys, Now: c.Now, Log: i.log})
	t.onEnd(t.queues.Close)
	t.sockets = socket.New(socket.Config{Queues: t.queues, Chain: t.chain, Now: c.Now, Log: i.log, Limits: c.Limits})
	t.onEnd(t.sockets.Close)
	if front == nil {
		return nil
	}
	t.front = front
	t.native, err = native.Start(native.Config{Conn: front, Space: c.Servers.Space, Queues: t.queues, Chain: t.chain, Fenced: t.store.Done(),
		Now: c.Now, Log: i.log})
	if err == nil {
		t.onEnd(t.native.Close)
	}
	return err
}

func (i *Instance) openChain(t *term, conn *nats.Conn) error {
	c := i.config
	stored, err := t.store.Streams(t.ctx)
	if err != nil {
		return err
	}
	var keys []cbqs.Key
	for _, key := range c.Keys {
		keys = append(keys, cbqs.KeyOf(key))
	}
	t.chain = chain.New(chain.Config{Source: c.Chain, Provider: c.Provider, Keys: keys, ChainInstance: c.ChainInstance,
		Keeper: keeper{conn, "meta_" + c.Servers.Space}, Stored: stored, BlockTime: c.BlockTime, Now: c.Now, Log: i.log})
	t.onEnd(t.chain.Close)
	return t.chain.Restore(t.ctx)
}

// dial connects as the plug-in. The connection reconnects by itself; if it is closed for good, the term ends.
func (i *Instance) dial(t *term, account string) (*nats.Conn, error) {
	conn, err := i.config.Servers.Dial(t.ctx, account)
	if err != nil {
		// A wrong credential or certificate is fatal at startup. Later the process waits, so that the operator can fix it.
		if !i.connected && !transient(err) && t.ctx.Err() == nil {
			return nil, fatal{err}
		}
		return nil, err
	}
	conn.SetClosedHandler(func(nc *nats.Conn) { t.end(lasting.Closed(nc)) })
	conn.SetDisconnectErrHandler(lasting.WarnOfSilence(i.log.With("connection", account)))
	t.onEnd(conn.Close)
	return conn, nil
}

func transient(err error) bool {
	err = connect.Cause(err)
	_, network := errors.AsType[*net.OpError](err)
	return network || connect.Unreachable(err) || errors.Is(err, nats.ErrTimeout)
}

// checkServers refuses servers that acknowledge writes before syncing them. Only the first check must succeed; later an expired credential
// must not keep a standby from taking over.
func (i *Instance) checkServers(t *term, conn *nats.Conn) error {
	if i.config.Servers.Check == nil {
		return nil
	}
	reconnects, due := conn.Stats().Reconnects, i.checked
	if !i.checked {
		if err := i.config.Servers.Check(t.ctx); errors.Is(connect.Cause(err), nats.ErrAuthorization) || errors.Is(err, errCredential) {
			return fatal{err}
		} else if err != nil {
			return err
		}
		i.checked = true
	}
	go i.recheckServers(t, conn, reconnects, due)
	return nil
}

// recheckServers asks again after each reconnect, because a server may have been started with other settings.
func (i *Instance) recheckServers(t *term, conn *nats.Conn, reconnects uint64, due bool) {
	for wait := time.Second; retry.Sleep(t.ctx, wait) == nil; {
		now := conn.Stats().Reconnects
		if wait = time.Second; !due && now == reconnects || !conn.IsConnected() {
			continue
		}
		err := explain(i.config.Servers.Check(t.ctx))
		if reconnects, due = now, err != nil; errors.As(err, new(fatal)) {
			t.end(err)
		} else if due && t.ctx.Err() == nil {
			i.log.Warn("cannot ask the servers whether they sync every write", "error", err)
			wait = time.Minute
		}
	}
}

// explain marks the errors that a retry cannot fix as fatal, and adds a hint.
func explain(err error) error {
	switch refusal, _ := errors.AsType[*exit.Error](err); {
	case errors.Is(err, store.ErrFormat):
		return fatal{exit.Refused(err, "provision a new space with the contract "+Contract+"; a store of version 1 cannot be carried over")}
	case errors.Is(err, chain.ErrOtherOrigin):
		return fatal{exit.Refused(err, "correct --provider and --chain-instance, or serve a new space")}
	case errors.Is(err, store.ErrDamaged):
		return fatal{exit.Failed(err, "restore the stream from a backup")}
	case refusal != nil && refusal.Code == exit.CodeFindings:
		return fatal{err}
	}
	return err
}
