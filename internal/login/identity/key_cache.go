package identity

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/go-jose/go-jose/v4"
)

// firstRetry is the pause after a failed fetch. It doubles up to Options.Cooldown.
const firstRetry = 250 * time.Millisecond

var errNotFetched = errors.New("the issuer has not answered yet")

// keyCache holds the keys of one issuer. One goroutine does all fetching; a login can only wake it and wait.
// The key set of go-oidc is not used because it keeps a removed key, and fetches for every unknown key id.
type keyCache struct {
	options Options
	static  bool          // the keys come from a file
	first   chan struct{} // closed when the first fetch ends
	wake    chan struct{}
	stop    context.CancelFunc
	running sync.WaitGroup

	mu        sync.Mutex
	users     int
	keys      []jose.JSONWebKey
	err       error         // result of the last fetch
	fetched   time.Time     // time of the last successful fetch
	requested time.Time     // when a token last caused a fetch
	pending   chan struct{} // closed when the current fetch ends; nil between fetches
	started   time.Time     // start of the current fetch
}

// newKeyCache starts a cache. The issuer must have passed Check.
func newKeyCache(issuer Issuer, options Options) *keyCache {
	ctx, stop := context.WithCancel(context.Background())
	c := &keyCache{options: options, users: 1, stop: stop, first: make(chan struct{}), wake: make(chan struct{}, 1)}
	if issuer.Keys != nil {
		c.static = true
		c.keys, c.err = parseKeys(issuer.Keys)
		close(c.first)
		return c
	}
	c.pending, c.started = c.first, time.Now()
	c.running.Go(func() { c.run(ctx, issuer) })
	return c
}

// retain increments the reference count. It returns false if the cache has already stopped.
func (c *keyCache) retain() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.users == 0 {
		return false
	}
	c.users++
	return true
}

func (c *keyCache) release() {
	c.mu.Lock()
	c.users--
	last := c.users == 0
	c.mu.Unlock()
	if last {
		c.stop()
		c.running.Wait()
	}
}

func (c *keyCache) run(ctx context.Context, issuer Issuer) {
	var retry time.Duration
	for {
		keys, err := fetchKeys(ctx, issuer, c.options.Timeout)
		err = c.finish(keys, err)
		if ctx.Err() != nil {
			return
		}
		if c.options.OnFetch != nil {
			c.options.OnFetch(issuer.Name, err)
		}
		if retry = min(max(2*retry, firstRetry), c.options.Cooldown); err == nil {
			retry = 0
		}
		select {
		case <-ctx.Done(): // the next fetch fails at once and releases the waiting logins
		case <-c.wake:
		case <-time.After(cmp.Or(retry, c.options.Refresh)):
		}
		c.mu.Lock()
		c.begin()
		c.mu.Unlock()
	}
}

// begin marks a fetch as under way. The caller holds mu.
func (c *keyCache) begin() {
	if c.pending == nil {
		c.pending, c.started = make(chan struct{}), time.Now()
	}
}

// finish stores the result of a fetch. A failure keeps the old keys; an empty set withdraws them.
func (c *keyCache) finish(keys []jose.JSONWebKey, err error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err == nil {
		c.keys, c.fetched = keys, time.Now()
		if len(keys) == 0 {
			err = errNoKeys
		}
	}
	c.err = err
	close(c.pending)
	c.pending = nil
	return err
}

// current returns the usable keys and the error of the last fetch. There may be both.
func (c *keyCache) current() ([]jose.JSONWebKey, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.static && time.Since(c.fetched) > c.options.MaxAge {
		return nil, cmp.Or(c.err, errNotFetched)
	}
	return c.keys, c.err
}

// refresh asks for a fetch, if the cooldown allows one, and waits for it. All logins share one deadline per fetch, and none waits
// for an issuer whose last fetch failed, so that an issuer that hangs cannot keep the caller's workers busy. It fails if it has stopped waiting.
func (c *keyCache) refresh(ctx context.Context) error {
	c.mu.Lock()
	healthy := !c.static && c.users > 0 && c.err == nil
	if healthy && c.pending == nil && time.Since(c.requested) >= c.options.Cooldown {
		c.requested = time.Now()
		c.begin()
		select {
		case c.wake <- struct{}{}:
		default:
		}
	}
	pending, deadline := c.pending, c.started.Add(c.options.MaxWait)
	c.mu.Unlock()
	if !healthy || pending == nil {
		return nil
	}
	select {
	case <-pending:
		return nil
	case <-ctx.Done():
	case <-time.After(time.Until(deadline)):
	}
	return errors.New("it has not answered yet")
}
