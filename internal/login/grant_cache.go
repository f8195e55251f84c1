package login

import (
	"encoding/json"
	"slices"
	"sync"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// cacheBytes bounds the cache, counted in the sizes of its keys and JWTs.
const cacheBytes = 2 << 20

// cache holds recent grants by rule, parameters and the tags of required rows. It is emptied when it is full.
type cache struct {
	mu     sync.Mutex
	grants map[cacheKey]Grant
	bytes  int
}

type cacheKey struct {
	rule   *Rule
	values string
}

// cachedGrant is [Rules.grant] with a cache.
func (r *Rules) cachedGrant(rule *Rule, in compile.Input, tags []string) (Grant, error) {
	if slices.ContainsFunc(rule.Profile.Params, perConnection) {
		return r.grant(rule, in, tags)
	}
	values, err := json.Marshal([]any{in.Values, tags})
	if err != nil {
		return Grant{}, rule.refuse(BadClaim, err)
	}
	c, key := &r.cache, cacheKey{rule, string(values)}
	c.mu.Lock()
	g, ok := c.grants[key]
	c.mu.Unlock()
	if ok {
		return g, nil
	}
	if g, err = r.grant(rule, in, tags); err != nil {
		return g, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.grants == nil || c.bytes > cacheBytes {
		c.grants, c.bytes = map[cacheKey]Grant{}, 0
	}
	c.grants[key] = g
	c.bytes += len(values) + g.JWTBytes
	return g, nil
}

// perConnection reports whether a parameter may depend on the connection's key. A field of a record may default to it.
func perConnection(p *contract.Param) bool {
	return p.Default == contract.DefaultUserKey || p.Type.Record != nil || p.Type.Elem != nil && p.Type.Elem.Record != nil
}
