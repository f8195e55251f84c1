package wire

import (
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
)

// randomGrammar is long enough for 128 random bits in base64url.
var randomGrammar = tokenGrammar{"random token", lazy.Regexp(`^[A-Za-z0-9_-]{22,64}$`), 0, "22 to 64 characters from A-Z a-z 0-9 _ -"}

// The reasons for which a session ends (§13.6).
const (
	EndClosed         = "closed"          // a party or the operator closed the session
	EndExpired        = "expired"         // the session reached its expiry
	EndProcessExit    = "process-exit"    // the target's process exited
	EndTargetDespawn  = "target-despawn"  // the target's lifecycle is retired
	EndManagerRestart = "manager-restart" // the serving incarnation has ended
)

// SessionGrant lets one process open one session with one instance of an endpoint, once (§13.6). It confers nothing until a
// [Verifier] has checked it.
type SessionGrant struct {
	ID          string // sessionId
	Space       string
	Issuer      string // issuer.keyId
	Holder      Holder
	HolderEpoch int64 // holder.processEpoch
	Endpoint    string
	Instance    string // serving.instanceId
	Epoch       int64  // serving.epoch
	Target      Holder // the lifecycle that an interactive session attaches to; zero if there is none
	Window      int64  // how many frames may be in flight in each direction; the two parties enforce it
	IssuedAt    int64  // iat, epoch milliseconds
	Expires     int64  // exp: the end of the grant and of its session
	Nonce       string

	root *jsonNode
}

// Subjects returns the subject on which the caller sends, and the one on which the endpoint sends.
func (g *SessionGrant) Subjects() (in, out string) {
	prefix := strings.Join([]string{root, g.Space, "eps", endpointToken(g.Endpoint), g.ID, decimal(g.Epoch)}, ".")
	return prefix + ".in", prefix + ".out"
}

// ParseSessionGrant reads a session grant as strictly as [ParseHandle] reads a handle. Its error is [Faults].
func ParseSessionGrant(data []byte) (*SessionGrant, error) {
	doc, err := parseArtifact(data)
	if err != nil {
		return nil, err
	}
	r := &handleReader{places: map[string]place{}, noun: "a session grant"}
	m := r.object(doc, "v", "sessionId", "space", "issuer", "holder", "endpoint", "serving", "target?", "subjects", "window",
		"iat", "exp", "nonce", "sig")
	g := &SessionGrant{ID: r.text(m["sessionId"], randomGrammar), Space: r.text(m["space"], spaceGrammar), root: doc,
		Issuer: r.text(r.object(m["issuer"], "keyId")["keyId"], keyIDGrammar), Nonce: r.text(m["nonce"], randomGrammar)}
	if v, ok := r.integer(m["v"]); ok && v != 1 {
		r.fail(m["v"], "is an unknown version", decimal(v), "1", "")
	}
	r.sessionParties(g, m)
	r.sessionSubjects(g, r.object(m["subjects"], "in", "out"))
	r.sessionBounds(g, m)
	r.text(m["sig"], sigGrammar)
	if err := r.faults.err(); err != nil {
		return nil, err
	}
	return g, nil
}

func (r *handleReader) sessionParties(g *SessionGrant, m map[string]*jsonNode) {
	holder := r.object(m["holder"], "id", "lifecycleUid", "processEpoch")
	g.Holder = r.holder(holder)
	g.HolderEpoch, _ = r.integer(holder["processEpoch"])
	serving := r.object(m["serving"], "instanceId", "epoch")
	g.Endpoint, g.Instance = r.text(m["endpoint"], endpointGrammar), r.text(serving["instanceId"], instanceGrammar)
	g.Epoch, _ = r.integer(serving["epoch"])
	g.Target = r.holder(r.object(m["target"], "id", "lifecycleUid"))
}

// sessionSubjects checks that the signed subjects match those derived from the other claims, if those claims were valid.
func (r *handleReader) sessionSubjects(g *SessionGrant, m map[string]*jsonNode) {
	known := len(r.faults) == 0
	check := func(n *jsonNode, want string) {
		if r.is(n, jsonString) && known && n.text != want {
			r.fail(n, "is not the subject of this session", quoted(n.text), want, "")
		}
	}
	in, out := g.Subjects()
	check(m["in"], in)
	check(m["out"], out)
}

func (r *handleReader) sessionBounds(g *SessionGrant, m map[string]*jsonNode) {
	var ok, issued bool
	if g.Window, ok = r.integer(m["window"]); ok && g.Window == 0 {
		r.fail(m["window"], "is too small", "0", "at least 1", "")
	}
	g.IssuedAt, issued = r.instant(m["iat"])
	g.Expires, ok = r.instant(m["exp"])
	if life := g.Expires - g.IssuedAt; issued && ok && (life <= 0 || life > liveTTL) {
		r.fail(m["exp"], "is out of range", decimal(life)+" ms after iat", "1 to "+decimal(liveTTL), "a session lasts at most 24 hours")
	}
}
