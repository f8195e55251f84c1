package keydir

import (
	"sync"
	"time"

	"github.com/nats-io/jwt/v2"
)

// Cache lets a long-running process that mints credentials decode each JWT only once. Every file is still read each time, so the cache is never
// outdated. Directories that it opens share their claims, so callers must not change the claims. The zero value is an empty cache.
type Cache struct {
	mu       sync.Mutex
	last     *Dir                          // the operator and system account of the last directory whose key files were checked; never handed out
	accounts map[string]*jwt.AccountClaims // by token
	swept    map[string]time.Time          // when expired records were last removed, by space
}

// mostCached bounds the accounts in a cache. Each revocation makes a new token.
const mostCached = 64

// Open is like the function [Open], but checks the modes of all key files only when the directory, its operator or its system account is new to the
// cache. The mode of a key that signs is checked each time.
func (c *Cache) Open(path string) (*Dir, error) {
	d, err := dirAt(path)
	if err != nil {
		return nil, err
	}
	if err := d.checkRoot(); err != nil {
		return nil, err
	}
	c.mu.Lock()
	last := c.last
	c.mu.Unlock()
	known := last != nil && last.path == d.path
	if known {
		d.takeLoaded(last)
	}
	if err := d.load(); err != nil {
		return nil, err
	}
	d.cache = c
	if known && d.loaded == last.loaded {
		return d, nil
	}
	d.hideFromGit()
	if err := d.checkKeys(); err != nil {
		return nil, err
	}
	last = &Dir{path: d.path}
	last.takeLoaded(d)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last = last
	return d, nil
}

// takeLoaded copies what [Dir.load] has found.
func (d *Dir) takeLoaded(from *Dir) {
	d.operator, d.rootOffline, d.external, d.system, d.loaded = from.operator, from.rootOffline, from.external, from.system, from.loaded
}

// account is like jwt.DecodeAccountClaims, but caches the result. c may be nil.
func (c *Cache) account(token string) (*jwt.AccountClaims, error) {
	if c == nil {
		return jwt.DecodeAccountClaims(token)
	}
	c.mu.Lock()
	claims := c.accounts[token]
	c.mu.Unlock()
	if claims != nil {
		return claims, nil
	}
	claims, err := jwt.DecodeAccountClaims(token)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.accounts == nil || len(c.accounts) >= mostCached {
		c.accounts = map[string]*jwt.AccountClaims{}
	}
	c.accounts[token] = claims
	return claims, nil
}

// sweepEvery is how often a process removes expired records. Removing them lists all records, which is too slow to do for each credential.
const sweepEvery = time.Minute

// sweepDue reports whether the expired records of a space are to be removed now, and if so, notes the time. c may be nil.
func (c *Cache) sweepDue(space string, now time.Time) bool {
	if c == nil {
		return true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if last, ok := c.swept[space]; ok && now.Sub(last).Abs() < sweepEvery {
		return false
	}
	if c.swept == nil {
		c.swept = map[string]time.Time{}
	}
	c.swept[space] = now
	return true
}
