package contract

import "github.com/cotalctl/cotalctl/internal/base/problem"

// Cutover describes how a contract replaces an earlier one. Its templates use only space-level names.
type Cutover struct {
	Pos         problem.Pos
	From        string // an embedded contract
	Cite        string
	Planes      []Plane               // subject families that no old credential may reach
	Stores      []string              // ids of resources that no old credential may reach
	Delete      []string              // ids of From's consumers that block an in-place cutover
	Generations map[string][]Template // old credentials without a contract, known by where they may publish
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
	Subscribe bool   // false if the overlap is in publishing
	Of        string // From, or the name of a generation; "" means all
	Stream    string // id of the stream whose consumers deliver the message, or ""
	Says      string
}
