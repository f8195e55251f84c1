package refchain

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// maxStateBytes bounds the file of a served chain. A stream takes about 300 bytes.
const maxStateBytes = 64 << 20

// Config says how a chain is served.
type Config struct {
	File      string        // stores the state; a missing file starts a new chain. Only one process may use it at a time
	Listen    string        // a loopback address; "" is a free port of 127.0.0.1
	BlockTime time.Duration // interval between empty blocks; 0 disables them
}

// Server is a chain that is served over HTTP.
type Server struct {
	*Chain
	URL   string
	Close func() // returns when the file is no longer written
}

// Serve starts a chain, or continues the chain that is saved in Config.File. Every block is saved before it can be read.
func Serve(config Config) (*Server, error) {
	listen := cmp.Or(config.Listen, "127.0.0.1:0")
	if !loopback(listen) {
		return nil, fmt.Errorf("reference chain: the address must be a loopback address, not %s, because the chain does not authenticate callers", listen)
	}
	c, err := open(config.File)
	if err != nil {
		return nil, fmt.Errorf("reference chain: %w", err)
	}
	listener, err := net.Listen("tcp", listen)
	if err != nil {
		return nil, fmt.Errorf("reference chain: %w", err)
	}
	web := &http.Server{Handler: c.Handler(), ReadTimeout: timeout, WriteTimeout: timeout, IdleTimeout: time.Minute}
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = web.Serve(listener) }) // returns on Close
	running.Go(func() { c.makeBlocks(ctx, config.BlockTime) })
	return &Server{c, "http://" + listener.Addr().String(), func() {
		stop()
		_ = web.Close()
		running.Wait()
		c.mu.Lock()
		defer c.mu.Unlock()
		c.save = func(State) error { return net.ErrClosed } // keep a request that is still running from writing the file
	}}, nil
}

func (c *Chain) makeBlocks(ctx context.Context, every time.Duration) {
	for tick := time.Tick(every); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick:
			c.Advance(1)
		}
	}
}

func open(file string) (*Chain, error) {
	c, err := load(file)
	if errors.Is(err, fs.ErrNotExist) {
		var g Genesis
		_, _ = rand.Read(g.ChainInstanceID[:]) // rand.Read never fails
		c, err = New(g)
	}
	if err != nil {
		return nil, err
	}
	c.save = func(s State) error {
		data, err := json.Marshal(s)
		if err != nil {
			return err
		}
		if len(data) > maxStateBytes {
			return fmt.Errorf("the state has %d bytes; the limit is %d", len(data), maxStateBytes)
		}
		return files.Replace(file, data)
	}
	return c, c.save(c.state)
}

func load(file string) (*Chain, error) {
	data, err := source.ReadFileUpTo(file, maxStateBytes)
	if err != nil {
		return nil, err
	}
	var s State
	if json.Unmarshal(data, &s) != nil || s.Params == (cbqs.Params{}) || begin(&s, cbqs.Address{}).err != nil {
		return nil, fmt.Errorf("%s does not contain the state of a chain", file)
	}
	return Restore(s), nil
}

// AddressOf derives an address from a key. It is valid only on the reference chain, which does not authenticate callers.
func AddressOf(key cbqs.Key) cbqs.Address {
	digest := cbqs.Hash(key[:])
	return cbqs.Address(digest[12:])
}

// Provide registers a provider with trial funds, or brings its key and its endpoints up to date.
func (c *Chain) Provide(provider cbqs.Address, key cbqs.Key, endpoints ...string) error {
	var p cbqs.Provider
	record, registered := c.State().Records[providerKey(provider)]
	if !registered {
		c.Fund(provider, TrialFunds)
		return c.Submit(provider, &cbqs.RegisterProvider{SigningKey: key, Endpoints: endpoints, MaxStreams: math.MaxUint32, AcceptsNew: true}).Err
	}
	switch err := cbqs.Decode(record, &p); {
	case err != nil:
		return err
	case p.SigningKey != key:
		return c.Submit(provider, &cbqs.UpdateProvider{SigningKey: &key, Endpoints: &endpoints}).Err
	case !slices.Equal(p.Endpoints, endpoints): // omit the unchanged key: setting it again would overwrite the previous key
		return c.Submit(provider, &cbqs.UpdateProvider{Endpoints: &endpoints}).Err
	}
	return nil
}
