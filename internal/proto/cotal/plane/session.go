package plane

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
)

const (
	sessionCaller, sessionServe = "session-caller", "session-serve"

	// An accept waits for the holder to open the session. acceptWait is shorter than closeWait, so it does not delay a shutdown.
	acceptWait, acceptPoll = 4 * time.Second, 25 * time.Millisecond
)

func (s *Server) openSession(ctx context.Context, grant json.RawMessage) (api.Bearer, error) {
	act, err := s.presenter(ctx)
	if err != nil {
		return api.Bearer{}, err
	}
	access, err := s.plane.OpenSession(ctx, act.credential(), grant)
	if err != nil {
		return api.Bearer{}, err
	}
	id, _ := access.Params["sessionId"].(string)
	for _, serving := range s.acceptances(id) {
		select {
		case <-serving.over.Done():
		case <-ctx.Done():
		}
	}
	return s.release(ctx, access)
}

func (s *Server) acceptSession(ctx context.Context, in api.SessionCall) (api.Bearer, error) {
	party, err := s.claimant(ctx, sessionServe)
	if err != nil {
		return api.Bearer{}, err
	}
	return s.awaitOpened(ctx, in.ID, func() (cotal.Access, error) { return s.plane.AcceptSession(ctx, party.credential(), in.ID) })
}

// acceptance is a serving side that has asked for a session, and does not listen yet. The caller's token is held back meanwhile, because a
// caller without the flow header cannot tell when to send its first frame.
type acceptance struct {
	over context.Context
	end  context.CancelFunc
}

// acceptances returns the acceptances of a session. There are several if the serving side has repeated its request.
func (s *Server) acceptances(id string) (found []*acceptance) {
	for serving, session := range s.accepting.Range {
		if session == id {
			found = append(found, serving.(*acceptance))
		}
	}
	return found
}

// listenWait ends the acceptance of a serving side that does not say when it listens.
const listenWait = 2 * time.Second

// awaitOpened returns the login token for the serving half of a session. If the holder does not open the session in time, the code is not-found.
func (s *Server) awaitOpened(ctx context.Context, id string, accept func() (cotal.Access, error)) (api.Bearer, error) {
	serving := new(acceptance)
	serving.over, serving.end = context.WithCancel(s.life)
	s.accepting.Store(serving, id)
	defer time.AfterFunc(listenWait, func() {
		serving.end()
		s.accepting.Delete(serving)
	})
	for limit := time.Now().Add(acceptWait); ; time.Sleep(acceptPoll) {
		access, err := accept()
		switch {
		case err == nil:
			note(ctx, "principal", access.Credential.Principal)
			return s.release(ctx, access)
		case cotal.CodeOf(err) != cotal.NotFound && !errors.Is(err, cotal.ErrOpening):
			return api.Bearer{}, err
		case time.Now().After(limit):
			return api.Bearer{}, api.Errorf(api.NotFound, "try again", "the holder has not opened the session")
		}
	}
}

func (s *Server) closeSession(ctx context.Context, in api.SessionCall) (api.Done, error) {
	return api.Done{}, s.plane.CloseSession(ctx, in.ID)
}

func (s *Server) closeOwnSession(ctx context.Context, in api.SessionCall) (api.Done, error) {
	party, err := s.claimant(ctx, agentProfile, sessionCaller, sessionServe)
	if err == nil {
		err = s.plane.CheckParty(ctx, party.credential(), in.ID)
	}
	if err != nil {
		return api.Done{}, err
	}
	note(ctx, "principal", party.holder().Dot())
	return s.closeSession(ctx, in)
}

// sessionEnd returns why a session has ended. It accepts a revoked login token, because the caller has typically just been evicted.
func (s *Server) sessionEnd(ctx context.Context, in api.SessionCall) (api.Ending, error) {
	party, err := s.claimant(ctx, sessionCaller, sessionServe)
	if err != nil {
		return api.Ending{}, err
	}
	return s.ending(ctx, party.CredentialID, in.ID)
}

// ending says why a session has ended, if it has. A serving side asks that as soon as it listens.
func (s *Server) ending(ctx context.Context, credential, id string) (api.Ending, error) {
	reason, err := s.plane.SessionEnd(ctx, credential, id)
	if err != nil {
		return api.Ending{}, err
	}
	for _, serving := range s.acceptances(id) {
		serving.end()
	}
	return api.Ending{Reason: reason}, nil
}
