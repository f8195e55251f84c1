package contract

// Cutover describes how a contract replaces an earlier one. Its templates name only the space.
type Cutover struct {
	Pos         Pos
	From        string // an embedded contract
	Cite        string
	Planes      []Plane               // that no old credential may reach
	Stores      []string              // ids of resources, likewise
	Delete      []string              // ids of consumers of From that are in the way of a cut in place
	Generations map[string][]Template // old credentials without a contract: they have a publish grant within each pattern
	Notes       []CutNote
}

// Plane is a named family of subjects.
type Plane struct {
	Name    string
	Subject Template
}

// CutNote is a known overlap between old credentials and new subjects that is not an error.
type CutNote struct {
	Plane
	Subscribe bool   // else it is about publishing
	Of        string // From or a generation; "" is all of them
	Stream    string // id of the stream whose consumers hand the message out, or ""
	Says      string
}
