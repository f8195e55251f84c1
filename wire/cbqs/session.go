package cbqs

import (
	"cmp"
	"crypto/ed25519"
)

// Proof is a SessionProofV2 (§7): the holder's signature of one challenge.
type Proof struct {
	ChainInstanceID ID
	StreamID        ID
	GrantID         ID
	SessionID       ID
	Challenge       ID
	Signature       Signature
}

func (p *Proof) code(c *coder) {
	c.version()
	c.id(&p.ChainInstanceID)
	c.id(&p.StreamID)
	c.id(&p.GrantID)
	c.id(&p.SessionID)
	c.id(&p.Challenge)
	c.fixed(p.Signature[:])
}

// SigningBytes returns the preimage of the digest that the holder signs.
func (p *Proof) SigningBytes() []byte {
	b, _ := signingBytes(DomainProof, p) // every Proof has an encoding
	return b
}

// Prove answers a broker's challenge with the holder's key.
func (g *Grant) Prove(holder ed25519.PrivateKey, c *SessionChallenge) (Proof, error) {
	id, err := g.ID()
	if err != nil {
		return Proof{}, err
	}
	if key := KeyOf(holder); key != g.HolderKey {
		return Proof{}, Errorf(InvalidProofOfPossession, "the grant is for the key %s, not for %s", g.HolderKey, key)
	}
	p := Proof{ChainInstanceID: g.ChainInstanceID, StreamID: g.StreamID, GrantID: id, SessionID: c.SessionID, Challenge: c.Challenge}
	p.Signature = Sign(holder, Hash(p.SigningBytes()))
	return p, nil
}

// Handshake is a broker's state between OpenSession and CompleteSession. It belongs to one connection and one goroutine.
type Handshake struct {
	Challenge SessionChallenge // the frame that answers OpenSession

	session *Session // nil after the first proof
}

// NewHandshake verifies the grant in open, and checks that the account is serviceable (§7). The grant must not be changed afterwards.
// The caller first calls Snapshot.CheckAge, and draws sessionID and challenge at random.
func NewHandshake(open *OpenSession, s *Snapshot, nowMS uint64, sessionID, challenge ID) (*Handshake, error) {
	if err := cmp.Or(open.Grant.Verify(s, nowMS), s.CheckAccount()); err != nil {
		return nil, err
	}
	return &Handshake{
		Challenge: SessionChallenge{open.RequestID, sessionID, challenge, nowMS + s.Params.SessionHandshakeTimeoutMS},
		session:   &Session{ID: sessionID, Grant: open.Grant, adminKey: s.Stream.AdminKey},
	}, nil
}

// Complete checks a proof, and that the grant and the account are still valid. A handshake accepts only one attempt, good or bad.
func (h *Handshake) Complete(p *Proof, s *Snapshot, nowMS uint64) (*Session, error) {
	session := h.session
	if h.session = nil; session == nil {
		return nil, Errorf(InvalidProofOfPossession, "the challenge was already answered")
	}
	g := &session.Grant
	id, err := g.ID()
	switch {
	case p.SessionID != h.Challenge.SessionID || p.Challenge != h.Challenge.Challenge:
		return nil, Errorf(InvalidProofOfPossession, "the proof is for another challenge")
	case nowMS >= h.Challenge.ExpiresAtMS:
		return nil, Errorf(InvalidProofOfPossession, "the challenge has expired")
	case err != nil || p.GrantID != id || p.StreamID != g.StreamID || p.ChainInstanceID != g.ChainInstanceID:
		return nil, Errorf(InvalidProofOfPossession, "the proof is for another grant")
	case !g.HolderKey.Verify(Hash(p.SigningBytes()), p.Signature):
		return nil, Errorf(InvalidProofOfPossession, "the holder's key did not sign the proof")
	}
	if err := cmp.Or(session.Check(s, nowMS), s.CheckAccount()); err != nil {
		return nil, err
	}
	return session, nil
}

// Session is a verified grant whose holder has proved its key.
type Session struct {
	ID    ID
	Grant Grant

	adminKey Key // the key that signed the grant
}

// TrustedSession opens a session without a handshake, for a transport that has already verified the grant's signature and the holder's
// key. It makes all other checks of NewHandshake. The caller first calls Snapshot.CheckAge.
func TrustedSession(g *Grant, s *Snapshot, nowMS uint64) (*Session, error) {
	if err := cmp.Or(g.checkContext(s), g.checkTerms(s, nowMS), s.CheckAccount()); err != nil {
		return nil, err
	}
	return &Session{Grant: *g, adminKey: s.Stream.AdminKey}, nil
}

// Check returns an error if the session must end: the stream is closed, its generation or admin key has changed, or the grant has expired.
// It verifies no signature and ignores the snapshot's age, so a broker can call it for every request, even during a chain outage.
func (s *Session) Check(latest *Snapshot, nowMS uint64) error {
	if err := cmp.Or(s.Grant.checkContext(latest), latest.checkActive()); err != nil {
		return err
	}
	if latest.Stream.AdminKey != s.adminKey {
		return Errorf(InvalidGrant, "check 3: the stream has a new admin key")
	}
	if nowMS > s.Grant.ExpiresAtMS {
		return s.Grant.expired(nowMS)
	}
	return nil
}
