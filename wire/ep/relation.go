package ep

// Relation asks whether a caller may act on a target in the mode [Child] or [Ledger] (§13.2). The authority plane answers it.
type Relation struct {
	Mode     Mode   `json:"mode"`
	Endpoint string `json:"endpoint"`
	Command  string `json:"command"`
	Caller   Caller `json:"caller"`
	Target   Caller `json:"target"`
}

// Related is the answer to a [Relation].
type Related struct {
	Holds bool   `json:"holds"`
	Why   string `json:"why,omitzero"` // why it does not hold
}

// NeedsRelation reports whether a grant in this mode only lets a caller ask.
func (m Mode) NeedsRelation() bool { return m == Child || m == Ledger }
