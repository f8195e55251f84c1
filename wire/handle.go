package wire

// Bounds of a handle. The specification sets none, but a larger handle is useless: a redeemed credential must stay below 16 KiB.
const (
	MaxHandleBytes = 64 << 10
	MaxChain       = 16 // links of an attenuation chain
)

// liveTTL is the longest validity of a live handle, in milliseconds (§13.6: exp ≤ 24h).
const liveTTL = 24 * 60 * 60 * 1000

// Mode is the authorization mode that a command of a handle compiles to (§13.2, §13.6).
type Mode string

// The modes that the three legal target shapes compile to. A handle cannot grant the mode "any" (§13.6).
const (
	ModeNone   Mode = "none"   // no target: the untargeted form, or self, as the command's contract says
	ModeOwner  Mode = "owner"  // targetOwner alone
	ModeChild  Mode = "child"  // targetOwner alone, authz child
	ModeLedger Mode = "ledger" // targetOwner alone, authz ledger
	ModeHandle Mode = "handle" // targetOwner, targetActor and targetLifecycleUid
)

// Handle is a parsed capability handle (§13.6). It confers nothing until a [Verifier] has checked its signature, issuer, revocation and
// time.
type Handle struct {
	ID           string
	Space        string
	Issuer       string // issuer.keyId
	Holder       Holder
	Grants       []HandleGrant
	IssuedAt     int64 // iat, epoch milliseconds
	NotBefore    int64 // nbf; 0 where absent
	Expires      int64 // exp
	ParentDigest string
	Sturdy       bool
	Epoch        int64  // the holder's process epoch, if the handle is live
	Digest       string // digest of the whole artifact, sig included; a child names its parent by it

	places map[string]place
	root   *jsonNode
}

type place struct{ line, col int }

// Holder is the one principal and lifecycle that may present or redeem a handle.
type Holder struct {
	Principal
	LifecycleUID string
}

// HandleGrant is one grant entry: commands of one endpoint, or of one instance of it, and read subtrees.
type HandleGrant struct {
	Endpoint string
	Instance string // "" grants every instance (the class rails)
	Commands []HandleCommand
	Reads    []string // literal record keys or event topics, each with everything below it; a final ">" excludes the key itself
}

// HandleCommand is one command of a grant entry with its target.
type HandleCommand struct {
	Name                            string
	Authz                           string // "" means owner if only TargetOwner is set
	TargetOwner                     string
	TargetActor, TargetLifecycleUID string
}

// Mode returns the authorization mode that follows from which target fields are set.
func (c HandleCommand) Mode() Mode {
	switch {
	case c.TargetOwner == "":
		return ModeNone
	case c.TargetActor != "":
		return ModeHandle
	case c.Authz == "":
		return ModeOwner
	}
	return Mode(c.Authz)
}

// Start is when the handle begins to be valid.
func (h *Handle) Start() int64 { return max(h.IssuedAt, h.NotBefore) }

// Place returns the line and column of the value at a path, counted from 1, or zeros if there is no such value.
func (h *Handle) Place(path string) (line, col int) {
	p := h.places[path]
	return p.line, p.col
}

// ParseHandle parses a handle strictly. Every key must be known and unique, every value must fit its type and grammar, and every target
// must have one of the three legal shapes. Anything else is contract-invalid (§13.6); all problems are returned together as [Faults].
func ParseHandle(data []byte) (*Handle, error) {
	root, err := parseArtifact(data)
	if err != nil {
		return nil, err
	}
	r := &handleReader{places: map[string]place{}}
	h := r.handle(root)
	if err := r.faults.err(); err != nil {
		return nil, err
	}
	h.Digest, h.places, h.root = contentDigest(root), r.places, root
	return h, nil
}

// parseArtifact reads the JSON of a handle, a session grant or an anchor.
func parseArtifact(data []byte) (*jsonNode, error) {
	if len(data) > MaxHandleBytes {
		return nil, Faults{{Line: 1, Col: 1, What: "is too large", Got: decimal(len(data)) + " bytes", Want: "at most " + decimal(MaxHandleBytes)}}
	}
	root, fault := parseJSON(data)
	if fault != nil {
		return nil, Faults{*fault}
	}
	return root, nil
}
