package wire

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
)

// The roles that a [Verifier] asks for.
const (
	roleHandles  = "handles"
	roleSessions = "sessions"
)

// anchorRoles are all roles of §13.10.
var anchorRoles = []string{roleHandles, RoleTraits, RoleReceipts, RoleResume, roleSessions, "authz-slots", RoleObligations, "payments"}

var (
	roleGrammar   = tokenGrammar{"role", lazy.Regexp(`^(` + strings.Join(anchorRoles, "|") + `)$`), 0, "one of " + strings.Join(anchorRoles, ", ")}
	domainGrammar = tokenGrammar{"endpoint or domain", lazy.Regexp(`^` + label + `(\.` + label + `)*(\.>)?$`), 64,
		"an endpoint such as manager or com.acme.deploy, or a domain such as com.acme.>"}
)

// Anchor is a trust anchor (§13.10): a key, what it may sign, and when. Anything outside its scope is denied.
type Anchor struct {
	KeyID     string
	PublicKey string // a public user nkey
	Owner     string // a principal in dot-form, or a reverse-DNS domain
	// OwnerLifecycleUID is the lifecycle of the principal that owns the key. Only a key that has one can sign a child handle, because the
	// principal's name may later pass to another lifecycle.
	OwnerLifecycleUID  string
	Roles              []string
	Ceiling            []HandleGrant       // scope.handles: the most that a handle signed by this key may grant
	Attests            map[string][]string // the scope of every other role: endpoints, and domains such as "com.acme.>"
	ValidFrom, ValidTo int64               // epoch milliseconds; ValidTo is exclusive
	Revoked            bool                // taken from the record's status; ParseAnchor leaves it false
}

// Principal returns the owner, unless that is a domain.
func (a *Anchor) Principal() (Principal, bool) {
	p, err := ParsePrincipal(a.Owner)
	return p, err == nil && ValidOpenOwner(p.Owner)
}

// BelongsTo reports whether that lifecycle owns the key.
func (a *Anchor) BelongsTo(h Holder) bool {
	return a.OwnerLifecycleUID != "" && a.OwnerLifecycleUID == h.LifecycleUID && a.Owner == h.Dot()
}

// ParseAnchor reads the spec of a signer record as strictly as [ParseHandle] reads a handle. Its error is [Faults].
func ParseAnchor(data []byte) (*Anchor, error) {
	root, err := parseArtifact(data)
	if err != nil {
		return nil, err
	}
	r := &handleReader{places: map[string]place{}, noun: "an anchor", ceiling: true}
	m := r.object(root, "keyId", "publicKey", "owner", "ownerLifecycleUid?", "roles", "scope", "validFrom", "validTo")
	a := &Anchor{KeyID: r.text(m["keyId"], keyIDGrammar), Attests: map[string][]string{}}
	if n := m["publicKey"]; r.is(n, jsonString) {
		if a.PublicKey = n.text; !validSigningKey(n.text) { // the value is not shown: it may be a seed
			r.fail(n, "is not a public user nkey", "", "56 characters that begin with U", "")
		}
	}
	r.anchorOwner(a, m)
	roles := r.list(m["roles"], false)
	r.once(roles, "each role")
	for _, n := range roles {
		a.Roles = append(a.Roles, r.text(n, roleGrammar))
	}
	r.anchorScope(a, m["scope"])
	a.ValidFrom, _ = r.instant(m["validFrom"])
	if a.ValidTo, _ = r.instant(m["validTo"]); a.ValidTo != 0 && a.ValidTo <= a.ValidFrom {
		r.fail(m["validTo"], "is not after validFrom", decimal(a.ValidTo), "more than "+decimal(a.ValidFrom), "")
	}
	if err := r.faults.err(); err != nil {
		return nil, err
	}
	return a, nil
}

func (r *handleReader) anchorOwner(a *Anchor, m map[string]*jsonNode) {
	if !r.is(m["owner"], jsonString) {
		return
	}
	a.Owner, a.OwnerLifecycleUID = m["owner"].text, r.text(m["ownerLifecycleUid"], uidGrammar)
	switch _, principal := a.Principal(); {
	case principal:
	case !ValidEndpoint(a.Owner) || !strings.Contains(a.Owner, "."):
		r.fail(m["owner"], "is neither a principal nor a domain", quoted(a.Owner), "<owner>.<actor>, or reverse-DNS such as com.acme", "")
	case m["ownerLifecycleUid"] != nil:
		r.fail(m["ownerLifecycleUid"], "is set, but the owner is a domain", "", "left out", "only a principal has a lifecycle")
	}
}

func (r *handleReader) anchorScope(a *Anchor, n *jsonNode) {
	keys := make([]string, len(anchorRoles))
	for i, role := range anchorRoles {
		keys[i] = role + "?"
	}
	scope := r.object(n, keys...)
	for _, role := range anchorRoles {
		if scope[role] != nil && !slices.Contains(a.Roles, role) {
			r.fail(scope[role], "is the scope of a role that the key does not have", "", "", "add "+role+" to roles, or remove this scope")
		}
		for _, entry := range r.list(scope[role], true) {
			if role == roleHandles {
				a.Ceiling = append(a.Ceiling, r.grant(entry))
			} else if role == RoleTraits && entry.kind == jsonString && entry.text == ">" { // the space's own authority
				a.Attests[role] = append(a.Attests[role], entry.text)
			} else {
				a.Attests[role] = append(a.Attests[role], r.text(entry, domainGrammar))
			}
		}
	}
}
