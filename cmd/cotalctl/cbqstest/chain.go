package cbqstest

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/json"
	"math"
	"net/http"
	"net/http/httptest"
	"path"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/broker/cbqs/refchain"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// NewID returns a random id.
func NewID() (id cbqs.ID) {
	rand.Read(id[:])
	return id
}

// startChain starts the chain. It adds only one block a minute: rarely enough that tests can predict the height, but often enough that
// snapshots do not go stale.
func (s *Space) startChain() {
	var err error
	s.Chain, err = refchain.New(refchain.Genesis{ChainInstanceID: NewID()})
	natstest.OK(s.t, err)
	s.Provider = refchain.AddressOf(cbqs.KeyOf(s.ProviderKey))
	natstest.OK(s.t, s.Chain.Provide(s.Provider, cbqs.KeyOf(s.ProviderKey), "wss://127.0.0.1:1/ws"))
	web := httptest.NewServer(http.HandlerFunc(s.serveChain))
	s.t.Cleanup(web.Close)
	s.ChainURL = web.URL
	go func() {
		for ticks := time.Tick(time.Minute); ; {
			select {
			case <-s.Context.Done():
				return
			case <-ticks:
				s.Chain.Advance(1)
			}
		}
	}()
}

func (s *Space) serveChain(w http.ResponseWriter, r *http.Request) {
	s.chainMu.Lock()
	defer s.chainMu.Unlock()
	var id cbqs.ID
	switch {
	case s.silent:
		http.Error(w, "silent", http.StatusServiceUnavailable)
	case id.UnmarshalText([]byte(path.Base(r.URL.Path))) == nil && s.suspended[id]:
		snapshot, _ := s.snapshot(id)
		_ = json.NewEncoder(w).Encode(snapshot)
	default:
		s.Chain.Handler().ServeHTTP(w, r)
	}
}

func (s *Space) snapshot(id cbqs.ID) (*cbqs.Snapshot, error) {
	snapshot, err := s.Chain.Snapshot(id)
	if err == nil && s.suspended[id] && snapshot.Account != nil {
		snapshot.Account.Suspended = true
	}
	return snapshot, err
}

// step applies a change, adds a block, and lets the instances see both.
func (s *Space) step(change func()) {
	s.chainMu.Lock()
	change()
	s.Chain.Advance(1)
	s.chainMu.Unlock()
	s.Refresh()
}

// Silence makes the chain answer 503 if silent is true, and normally otherwise. When it returns, every instance has tried a refresh.
func (s *Space) Silence(silent bool) { s.step(func() { s.silent = silent }) }

// Now is the clock of the instances and of new grants.
func (s *Space) Now() time.Time { return time.Now().Add(time.Duration(s.shift.Load())) }

// Advance moves the clock of all instances forward, and adds one block. Snapshots age only if the chain is silent.
func (s *Space) Advance(d time.Duration) { s.step(func() { s.shift.Add(int64(d)) }) }

// SetParam changes a parameter for all streams, such as "cbqs.commit_batch_max_ms". The change has taken effect when SetParam returns.
func (s *Space) SetParam(name string, value uint64) {
	s.t.Helper()
	natstest.OK(s.t, s.Chain.SetParam(name, value))
	s.Refresh()
}

// Refresh returns when every instance in this process has tried to read its streams from the chain anew.
func (s *Space) Refresh() {
	for _, i := range s.started() {
		if cache := i.Chain(); cache != nil {
			cache.Refresh(s.Context)
		}
	}
}

// Stream is a stream with its own owner and its own account. Its methods affect no other stream.
type Stream struct {
	ID    cbqs.ID
	Owner cbqs.Address
	Admin ed25519.PrivateKey

	t     testing.TB
	space *Space
}

// Stream creates a stream whose account has funds for a billion blocks.
func (s *Space) Stream(t testing.TB) *Stream {
	t.Helper()
	st := &Stream{Admin: NewKey(), t: t, space: s}
	st.Owner = refchain.AddressOf(cbqs.KeyOf(st.Admin))
	s.Chain.Fund(st.Owner, refchain.TrialFunds)
	natstest.OK(t, s.Chain.Submit(st.Owner, &cbqs.TopUpAccount{Owner: st.Owner, Provider: s.Provider, Amount: refchain.Nano(refchain.TrialFunds / 2)}).Err)
	natstest.OK(t, s.Chain.Submit(st.Owner, &cbqs.CreateStream{Provider: s.Provider, AdminKey: cbqs.KeyOf(st.Admin)}).Err)
	st.ID = cbqs.StreamID(s.Chain.Info().ChainInstanceID, st.Owner, 0)
	return st
}

// Snapshot returns the stream's current snapshot, even after Silence(true).
func (st *Stream) Snapshot() *cbqs.Snapshot {
	st.t.Helper()
	st.space.chainMu.Lock()
	defer st.space.chainMu.Unlock()
	snapshot, err := st.space.snapshot(st.ID)
	natstest.OK(st.t, err)
	return snapshot
}

// Suspend marks the account as suspended in the snapshots from ChainURL and Snapshot. Space.Chain is unchanged, because really draining an
// account would take so many blocks that other streams would be affected.
func (st *Stream) Suspend() { st.space.step(func() { st.space.suspended[st.ID] = true }) }

// Revive undoes Suspend.
func (st *Stream) Revive() { st.space.step(func() { delete(st.space.suspended, st.ID) }) }

// Revoke bumps the generation, which revokes all grants so far.
func (st *Stream) Revoke() {
	st.t.Helper()
	st.Submit(&cbqs.UpdateStream{StreamID: st.ID, BumpAuthorizationGeneration: true})
}

// Close closes the stream on the chain.
func (st *Stream) Close() {
	st.t.Helper()
	st.Submit(&cbqs.CloseStream{StreamID: st.ID})
}

// Submit sends an instruction as the owner, and calls Refresh.
func (st *Stream) Submit(in cbqs.Instruction) {
	st.t.Helper()
	natstest.OK(st.t, st.space.Chain.Submit(st.Owner, in).Err)
	st.space.Refresh()
}

// Grant returns a grant and the key of its new holder. The grant allows all verbs, lanes and groups, sets no limit, and lasts an hour.
// The edit functions may change it before it is signed.
func (st *Stream) Grant(edit ...func(*cbqs.Grant)) (*cbqs.Grant, ed25519.PrivateKey) {
	st.t.Helper()
	return st.GrantTo(NewKey(), edit...)
}

// GrantTo is Grant for a given holder.
func (st *Stream) GrantTo(holder ed25519.PrivateKey, edit ...func(*cbqs.Grant)) (*cbqs.Grant, ed25519.PrivateKey) {
	st.t.Helper()
	s, now := st.Snapshot(), st.space.Now()
	g := &cbqs.Grant{ChainInstanceID: s.ChainInstanceID, StreamID: st.ID, AuthorizationGeneration: s.Stream.AuthorizationGeneration,
		Nonce: NewID(), HolderKey: cbqs.KeyOf(holder), Verbs: 0xff, Lanes: cbqs.AnyScope(), Groups: cbqs.AnyScope(),
		NotBeforeMS: uint64(now.UnixMilli()), ExpiresAtMS: uint64(now.Add(time.Hour).UnixMilli()),
		MaxMessageBytes: math.MaxUint32, MaxAppendBytesPerSec: math.MaxUint64}
	for _, e := range edit {
		e(g)
	}
	natstest.OK(st.t, g.Sign(st.Admin))
	return g, holder
}
