//go:build integration

package cbqsd_test

import (
	"crypto/ed25519"
	"fmt"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cbqstest"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

type specSession struct {
	*specConn
	id     cbqs.ID
	height uint64 // copied from SessionOpened
	grant  *cbqs.Grant
	key    ed25519.PrivateKey
}

func (s *specSession) send(body cbqs.RequestBody) cbqs.ID {
	s.t.Helper()
	f := &cbqs.Request{RequestID: cbqstest.NewID(), SessionID: s.id, Body: body}
	s.raw.Send(f)
	return f.RequestID
}

func (s *specSession) code(body cbqs.RequestBody) cbqs.Code {
	s.t.Helper()
	return specCode(s.answer(s.send(body)))
}

func (s *specSession) ok(body cbqs.RequestBody) cbqs.ResponseBody {
	s.t.Helper()
	got := specAs[*cbqs.Response](s.t, s.answer(s.send(body))).Body
	method, _ := cbqs.MethodOf(body)
	same(s.t, "the answer to "+method.Name, "*cbqs."+method.Response, fmt.Sprintf("%T", got))
	return got
}

func (s *specSession) refused(want cbqs.Code, body cbqs.RequestBody) *cbqs.Error {
	s.t.Helper()
	f := s.answer(s.send(body))
	if specCode(f) != want {
		s.t.Errorf("%T %+v: got %v, want %v", body, body, specCode(f), want)
		return &cbqs.Error{}
	}
	return &f.(*cbqs.ErrorFrame).Err
}

// put pipelines the appends and returns the last sequence.
func (s *specSession) put(lane uint64, payloads ...string) (sequence uint64) {
	s.t.Helper()
	var requests []cbqs.ID
	for _, p := range payloads {
		requests = append(requests, s.send(&cbqs.Append{LaneID: lane, Payload: []byte(p)}))
	}
	for _, r := range requests {
		sequence = specAs[*cbqs.Appended](s.t, specAs[*cbqs.Response](s.t, s.answer(r)).Body).Sequence
	}
	return sequence
}

func (s *specSession) lane() uint64 {
	s.t.Helper()
	return specAs[*cbqs.LaneCreated](s.t, s.ok(&cbqs.CreateLane{})).LaneID
}

func specConfig(edit ...func(*cbqs.GroupConfig)) cbqs.GroupConfig {
	c := cbqs.GroupConfig{Start: cbqs.At(1), VisibilityTimeoutMS: specMS(specVisibility), MaxVisibilityMS: 3 * specMS(specVisibility),
		MaxInFlight: 16, MaxInFlightPerHolder: 16, MaxAttempts: 3, RecordDeadlineMS: specMS(time.Hour)}
	for _, e := range edit {
		e(&c)
	}
	return c
}

func (s *specSession) group(edit ...func(*cbqs.GroupConfig)) cbqs.GroupConfig {
	s.t.Helper()
	c := specConfig(edit...)
	c.GroupID = specAs[*cbqs.GroupCreated](s.t, s.ok(&cbqs.CreateGroup{Config: c})).GroupID
	return c
}

func (s *specSession) stored(c cbqs.GroupConfig) cbqs.GroupConfig {
	s.t.Helper()
	return specAs[*cbqs.Group](s.t, s.ok(&cbqs.GetGroup{LaneID: c.LaneID, GroupID: c.GroupID})).Config
}

func specJoin(c cbqs.GroupConfig) *cbqs.OpenSubscription {
	return &cbqs.OpenSubscription{SubscriptionID: cbqstest.NewID(), Group: &cbqs.GroupSource{LaneID: c.LaneID, GroupID: c.GroupID}}
}

func specCursor(lanes cbqs.Scope, start cbqs.Start) *cbqs.OpenSubscription {
	return &cbqs.OpenSubscription{SubscriptionID: cbqstest.NewID(), Cursor: &cbqs.CursorSource{Lanes: lanes, Start: start}}
}

// subscribe opens a subscription with more credit than a test needs.
func (s *specSession) subscribe(open *cbqs.OpenSubscription) cbqs.ID {
	s.t.Helper()
	s.ok(open)
	s.ok(&cbqs.Credit{SubscriptionID: open.SubscriptionID, Bytes: 1 << 24})
	return open.SubscriptionID
}

// take waits for the next delivery of a subscription, which must have the sequence.
func (s *specSession) take(subscription cbqs.ID, sequence uint64) *cbqs.Delivery {
	s.t.Helper()
	d := s.wait(func(f cbqs.ServerFrame) bool {
		d, ok := f.(*cbqs.Delivery)
		return ok && d.SubscriptionID == subscription
	}).(*cbqs.Delivery)
	if d.Sequence != sequence || d.SessionID != s.id || d.Header.StreamID != s.grant.StreamID {
		s.t.Fatalf("got %+v, want record %d in the session %v", d, sequence, s.id)
	}
	return d
}

func (s *specSession) lease(subscription cbqs.ID, sequence uint64) cbqs.ID {
	s.t.Helper()
	d := s.take(subscription, sequence)
	if d.Lease == nil {
		s.t.Fatalf("record %d has no lease", sequence)
	}
	return *d.Lease
}

// quiet fails if the subscription has a delivery. No event signals that none will come, so it waits briefly. A slow machine can hide a
// fault but cannot cause a false failure.
func (s *specSession) quiet(subscription cbqs.ID) {
	s.t.Helper()
	time.Sleep(100 * time.Millisecond)
	s.code(&cbqs.GetStreamSettings{})
	for _, f := range s.kept {
		if d, ok := f.(*cbqs.Delivery); ok && d.SubscriptionID == subscription {
			s.t.Fatalf("record %d was delivered", d.Sequence)
		}
	}
}

func (s *specSession) settings() cbqs.StreamSettings {
	s.t.Helper()
	return specAs[*cbqs.Settings](s.t, s.ok(&cbqs.GetStreamSettings{})).Settings
}

func (s *specSession) set(edit func(*cbqs.StreamSettings)) {
	s.t.Helper()
	settings := s.settings()
	edit(&settings)
	s.ok(&cbqs.SetStreamSettings{Settings: settings})
}

func (s *specSession) keep(bytes uint64) {
	s.t.Helper()
	s.set(func(v *cbqs.StreamSettings) { v.RetainedBytesLimit = bytes })
}

// floor returns the first retained sequence, as a replay from 1 reports it.
func (s *specSession) floor() uint64 {
	s.t.Helper()
	open := replayFrom(1)
	if e, ok := s.answer(s.send(open)).(*cbqs.ErrorFrame); ok {
		floor, ok := e.Err.Floor()
		if !ok || floor < 2 {
			s.t.Fatalf("%v with the details %x", &e.Err, e.Err.Details)
		}
		return floor
	}
	s.ok(&cbqs.CloseSubscription{SubscriptionID: open.SubscriptionID})
	return 1
}

func (s *specSession) receipt(id *cbqs.ID) *cbqs.Receipt {
	s.t.Helper()
	return &specAs[*cbqs.Checkpoint](s.t, s.ok(&cbqs.GetCheckpoint{CheckpointID: id})).Receipt
}

// specActions returns the four actions on a lease.
func specActions(lease cbqs.ID) []cbqs.RequestBody {
	return []cbqs.RequestBody{&cbqs.Extend{Lease: lease, ExtendMS: specMS(specVisibility)}, &cbqs.Ack{Lease: lease},
		&cbqs.Nack{Lease: lease}, &cbqs.Reject{Lease: lease}}
}

func (s *specSession) refusedLease(want cbqs.Code, lease cbqs.ID) {
	s.t.Helper()
	for _, action := range specActions(lease) {
		s.refused(want, action)
	}
}
