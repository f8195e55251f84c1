//go:build integration && clients && linux

package team_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// This file makes SeaweedFS behave as other stores do.

func refuseWith(w http.ResponseWriter, status int, code string) {
	http.Error(w, fmt.Sprintf("<Error><Code>%s</Code><Message>%[1]s</Message></Error>", code), status)
}

// refusingWrites returns the same clone, whose writes get an answer from refuse unless that returns false.
func (c *clone) refusingWrites(refuse func(http.ResponseWriter, *http.Request) bool) *clone {
	return c.proxied(func(store http.Handler, w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPut || !refuse(w, r) {
			store.ServeHTTP(w, r)
		}
	})
}

// Amazon answers 409 to a write that overlaps with another.
func TestStoreWithConflicts(t *testing.T) {
	t.Parallel()
	m := newTeam(t, "s3")
	c, h := m.beginWithPendingChange()
	var left atomic.Int64
	busy := c.refusingWrites(func(w http.ResponseWriter, _ *http.Request) bool {
		if left.Add(-1) < 0 {
			return false
		}
		refuseWith(w, http.StatusConflict, "ConditionalRequestConflict")
		return true
	})
	for _, job := range []string{jobsWithEffects[0], jobsWithEffects[1], "cotalctl state init " + m.location + "2 --dir ../second --recipient ../ci.pub"} {
		left.Store(4) // more than the tries for another failure
		if busy.sh(0, job); left.Load() >= 0 {
			t.Errorf("%s has not written after the conflicts", job)
		}
	}
	h.collect(c)
	h.revoked("bob", "carol")
	h.verify("after the conflicts", "alice", "dave")
	h.revokeAll(m.clone())
}

// Cloudflare R2 takes one write a second for a key.
func TestStoreWithOneWriteASecond(t *testing.T) {
	t.Parallel()
	m := newTeam(t, "s3")
	var mu sync.Mutex
	var last time.Time
	var refusals atomic.Int64
	slow := m.at(m.root).refusingWrites(func(w http.ResponseWriter, _ *http.Request) bool {
		mu.Lock()
		defer mu.Unlock()
		if time.Since(last) >= time.Second {
			last = time.Now()
			return false
		}
		refusals.Add(1)
		refuseWith(w, http.StatusTooManyRequests, "TooManyRequests")
		return true
	})
	m.env = append(m.env, slow.more...)
	c, h := m.beginWithCredentials("alice", "bob")
	if h.revokeAll(c); refusals.Load() == 0 {
		t.Error("no write was refused")
	}
}

// Ceph takes If-Match only without quotes. SeaweedFS still checks the condition, and the signature.
func TestStoreThatWantsABareETag(t *testing.T) {
	t.Parallel()
	m := newTeam(t, "s3")
	var bare atomic.Int64
	ceph := func(store http.Handler, w http.ResponseWriter, r *http.Request) {
		if match := r.Header.Get("If-Match"); strings.Contains(match, `"`) {
			refuseWith(w, http.StatusPreconditionFailed, "PreconditionFailed")
			return
		} else if match != "" {
			bare.Add(1)
		}
		store.ServeHTTP(w, r)
	}
	direct := m.at(m.root).with(s3(t).env()...)
	m.env = append(m.env, direct.proxied(ceph).more...)
	c, h := m.beginWithPendingChange()
	if h.requireEffects(c); bare.Load() == 0 {
		t.Fatal("no write had a bare ETag")
	}
	c.with("AWS_SECRET_ACCESS_KEY=wrong").refuses(1, applyWithOut, "refuses the key")

	// Both runs have seen that the version is still theirs, and only the store's condition lets one of them lose.
	var arrived atomic.Int64
	var lost atomic.Bool
	both := make(chan struct{})
	race := func(store http.Handler, w http.ResponseWriter, r *http.Request) {
		match := r.Header.Get("If-Match")
		if match == "" || strings.Contains(match, `"`) {
			ceph(store, w, r)
			return
		}
		if arrived.Add(1) == 2 {
			close(both)
		}
		select {
		case <-both:
		case <-t.Context().Done():
		}
		answer := httptest.NewRecorder()
		if store.ServeHTTP(answer, r); answer.Code == http.StatusPreconditionFailed {
			lost.Store(true)
		}
		w.Header().Set("ETag", answer.Header().Get("ETag"))
		w.WriteHeader(answer.Code)
		_, _ = answer.Body.WriteTo(w) // the run reports what it lacks
	}
	if h.mintAtOnce([2]*clone{c.proxied(race), m.clone().proxied(race)}, unforced); !lost.Load() {
		t.Error("the store has refused neither write")
	}
}

func TestStoreThatTakesNoCondition(t *testing.T) {
	t.Parallel()
	for status, code := range map[int]string{http.StatusPreconditionFailed: "PreconditionFailed", http.StatusNotImplemented: "NotImplemented"} {
		m := newTeam(t, "s3")
		command, c := "cotalctl state init "+m.location+" --recipient "+m.newKey(), m.clone()
		out := c.refusingWrites(func(w http.ResponseWriter, r *http.Request) bool {
			if r.Header.Get("If-Match") == "" {
				return false
			}
			refuseWith(w, status, code)
			return true
		}).sh(1, command, fmt.Sprint("answers ", status), "hint: a state needs a store that supports If-Match")
		if strings.Contains(out, "AWS_REGION") {
			t.Errorf("the hint blames the region:\n%s", out)
		}
		c.sh(0, "test ! -e .cotal; "+command)
	}
}
