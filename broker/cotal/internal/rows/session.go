package rows

import (
	"cmp"

	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Session is the entry session.<sessionId>. The caller's credential is stored under its lifecycle, and the server's under its instance.
type Session struct {
	ID            string `json:"sessionId"`
	Endpoint      string `json:"endpoint"`
	Instance      string `json:"instanceId"`
	Epoch         uint64 `json:"epoch"` // the serving instance's epoch
	Holder        string `json:"holderPrincipal"`
	UID           string `json:"lifecycleUid"`
	Target        string `json:"targetPrincipal,omitempty"` // set for an interactive session
	TargetUID     string `json:"targetLifecycleUid,omitempty"`
	CallerCred    string `json:"callerCredentialId"`
	ServeCred     string `json:"serveCredentialId"`
	CallerRevoked bool   `json:"callerRevoked"`
	ServeRevoked  bool   `json:"serveRevoked"`
	State         string `json:"state"`
	Expires       int64  `json:"exp"`
}

// Ended reports whether the state is terminal.
func (s Session) Ended() bool { return s.State != Issuing && s.State != Active }

// Creds returns the keys of the caller's credential and of the serving one.
func (s Session) Creds() []string {
	return []string{OfLifecycle(s.UID).Cred(s.CallerCred), OfInstance(s.Endpoint, s.Instance).Cred(s.ServeCred)}
}

func (s Session) valid(key string) error {
	return cmp.Or(at(key, "session."+s.ID),
		need(wire.ValidEndpoint(s.Endpoint) && ep.ValidUID(s.Instance), "endpoint or instanceId is malformed"),
		need(ValidPrincipal(s.Holder) && ep.ValidUID(s.UID), "the holder is malformed"),
		need(s.Target+s.TargetUID == "" || ValidPrincipal(s.Target) && ep.ValidUID(s.TargetUID), "the target is malformed"),
		need(ep.ValidID(s.CallerCred) && ep.ValidID(s.ServeCred) && s.Expires > 0, "it needs both credential ids and exp"),
		need(s.Ended() || !s.CallerRevoked && !s.ServeRevoked, "only an ended session has revocation marks"))
}

func (s Session) follows(old Session) error {
	old.State = s.State
	old.CallerRevoked, old.ServeRevoked = old.CallerRevoked || s.CallerRevoked, old.ServeRevoked || s.ServeRevoked
	return unchanged(old, s)
}
