//go:build integration

package cbqsd_test

import (
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cbqstest"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// nativeWay is a violation of a grant that only the plug-in can refuse, not the server. try first runs a control that succeeds, then
// returns the refusal.
type nativeWay struct {
	name, why string
	want      cbqs.Code
	try       func(c *nativeCase) nativeAnswer
}

// nativeAfter appends before and after a change, and returns the second answer.
func nativeAfter(change func(*nativeCase)) func(*nativeCase) nativeAnswer {
	return func(c *nativeCase) nativeAnswer {
		c.admin.must("append.0", "x")
		change(c)
		return c.admin.ask("append.0", "x")
	}
}

// nativeWaitDuring makes a change while a lease request waits, and checks that the request takes no record afterwards.
func nativeWaitDuring(change func(*nativeCase)) func(*nativeCase) nativeAnswer {
	return func(c *nativeCase) nativeAnswer {
		c.admin.must("create-group.0", nativeGroupJSON)
		waiting := c.admin.waiting("lease.0.1", nativeLongWait)
		change(c)
		refusal := waiting.next()
		next := c.holder(nativeDay)
		next.must("append.0", "job")
		same(c.t, "the next holder's lease", "job", next.must("lease.0.1", nativeLongWait).Body)
		return refusal
	}
}

// nativeDay makes a grant valid for 23 hours, so that it survives advances of the plug-in's clock.
func nativeDay(g *cbqs.Grant) {
	g.NotBeforeMS, g.ExpiresAtMS = uint64(time.Now().UnixMilli()), uint64(time.Now().Add(23*time.Hour).UnixMilli())
}

// nativeAckWith acknowledges a lease under a narrower grant of the same holder.
func nativeAckWith(narrow func(*cbqs.Grant)) func(*nativeCase) nativeAnswer {
	return func(c *nativeCase) nativeAnswer {
		lease := c.lease().leaseJSON()
		defer c.again(c.admin, withLanes(0, 5), withGroup(1)).must("ack", lease)
		return c.again(c.admin, narrow).ask("ack", lease)
	}
}

// nativeNewHolderAfter checks that an open session can still read after a change, and returns the answer that a new session gets.
func nativeNewHolderAfter(change func(*nativeCase)) func(*nativeCase) nativeAnswer {
	return func(c *nativeCase) nativeAnswer {
		late := c.holder(nativeDay)
		open := c.holder(nativeDay)
		open.must("get-settings", "")
		change(c)
		open.must("get-settings", "")
		return late.ask("get-settings", "")
	}
}

func nativeWays() []nativeWay {
	const handle, chain, counts = "a lease's handle is opaque to the server", "the server does not read the chain", "the server counts no bytes"
	revoke := func(c *nativeCase) { c.stream.Revoke() }
	slow := func(g *cbqs.Grant) { g.MaxAppendBytesPerSec = 100 }
	return []nativeWay{
		{"ack in another lane", handle, cbqs.LaneScopeDenied, nativeAckWith(withLanes(4, 5))},
		{"ack in another group", handle, cbqs.GroupScopeDenied, nativeAckWith(withGroup(2))},
		{"ack of another holder's lease", handle, cbqs.LeaseNotYours, func(c *nativeCase) nativeAnswer {
			lease := c.lease().leaseJSON()
			defer c.admin.must("ack", lease)
			return c.holder().ask("ack", lease)
		}},
		{"another group in the body", "the server reads no body", cbqs.MalformedFrame, func(c *nativeCase) nativeAnswer {
			c.admin.must("create-group.0", nativeGroupJSON)
			c.admin.must("create-group.0", nativeGroupJSON)
			h := c.holder(withGroup(1))
			h.must("update-group.0.1", h.must("get-group.0.1", "").Body)
			return h.ask("update-group.0.1", c.admin.must("get-group.0.2", "").Body)
		}},
		{"a record above a small limit", "a JWT has one size for all requests", cbqs.MessageTooLarge, func(c *nativeCase) nativeAnswer {
			h := c.holder(func(g *cbqs.Grant) { g.MaxMessageBytes = 10 })
			h.must("append.0", strings.Repeat("x", 10))
			return h.ask("append.0", strings.Repeat("x", 11))
		}},
		{"a record above the stream's limit", "settings change after the JWT", cbqs.MessageTooLarge, func(c *nativeCase) nativeAnswer {
			c.admin.setting("max_message_bytes", 10)
			c.admin.must("append.0", strings.Repeat("x", 10))
			return c.admin.ask("append.0", strings.Repeat("x", 11))
		}},
		{"appends above the holder's rate, by two grants", counts, cbqs.RateLimited, func(c *nativeCase) nativeAnswer {
			h := c.holder(slow)
			h.must("append.0", strings.Repeat("x", 50_000)) // a debt of 500 seconds
			c.holder(slow).must("append.0", strings.Repeat("x", 80))
			return c.again(h, slow, withLanes(0)).ask("append.0", strings.Repeat("x", 80))
		}},
		{"a revoked grant", chain, cbqs.AuthorizationGenerationStale, nativeAfter(revoke)},
		{"a wait across a revocation", chain, cbqs.AuthorizationGenerationStale, nativeWaitDuring(revoke)},
		{"a closed stream", chain, cbqs.StreamNotActive, nativeAfter(func(c *nativeCase) { c.stream.Close() })},
		{"an append to a suspended account", chain, cbqs.AccountSuspended, nativeAfter(func(c *nativeCase) { c.stream.Suspend() })},
		{"a new session of a suspended account", chain, cbqs.AccountSuspended, nativeNewHolderAfter(func(c *nativeCase) { c.stream.Suspend() })},
		{"a credential of another chain", chain, cbqs.ChainInstanceMismatch, func(c *nativeCase) nativeAnswer {
			return nativeMintedFor(c, func(s *cbqs.Snapshot) { s.ChainInstanceID[0]++ })
		}},
		{"a stream that the broker does not serve", chain, cbqs.StreamUnknownToBroker, func(c *nativeCase) nativeAnswer {
			return nativeMintedFor(c, func(s *cbqs.Snapshot) { s.Stream.StreamID[0]++ })
		}},

		// These move the plug-in's clock, so they come last.
		{"a wait across the expiry", "the server ends a connection, not a request that it has passed on", cbqs.GrantExpired,
			nativeWaitDuring(func(c *nativeCase) { c.space.Advance(61 * time.Minute) })},
		{"a new session while the chain is silent", chain, cbqs.ChainStateStale, nativeNewHolderAfter(func(c *nativeCase) {
			c.space.Silence(true)
			c.space.Advance(12 * time.Hour)
		})},
	}
}

// nativeMintedFor appends with a credential that was made from another snapshot than the broker has.
func nativeMintedFor(c *nativeCase, edit func(*cbqs.Snapshot)) nativeAnswer {
	c.admin.must("append.0", "x")
	s := c.stream.Snapshot()
	edit(s)
	g, key := c.stream.Grant(func(g *cbqs.Grant) { g.ChainInstanceID, g.StreamID = s.ChainInstanceID, s.Stream.StreamID })
	return mintNativeHolder(c.t, c.space, g, key, s, time.Now()).ask("append.0", "x")
}

func TestNativePluginRefuses(t *testing.T) {
	t.Parallel()
	s := cbqstest.New(t, cbqstest.Options{})
	broker := s.Serve()
	ways := nativeWays()
	for _, way := range ways {
		t.Run(way.name, func(t *testing.T) {
			same(t, way.why, way.want, way.try(newNativeCase(t, s, broker)).Code)
		})
	}
	t.Logf("the plug-in refused %d ways past a grant", len(ways))
}
