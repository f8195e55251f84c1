package contract

import (
	"strconv"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// Fixtures are the contract's example credentials and messages, whose bytes never vary, and the size tables computed from them.
type Fixtures struct {
	Pos         problem.Pos
	Epoch       time.Time // issue time of every credential
	Credentials []*Fixture
	Payloads    []*Payload
	Tables      []*SizeTable
	// LargestConnect is the size of the longest CONNECT line of the credentials. It is 0 unless the contract is embedded.
	LargestConnect int
	Except         []string // profiles that get no fixture unless one names them
}

// Fixture is one credential. A profile that no fixture names gets one per account, with generated parameters.
type Fixture struct {
	Name     string
	Pos      problem.Pos
	Profile  string
	Topology string                 // "" means the default topology
	Account  string                 // "" means the profile's account
	Params   map[string]any         // the content of a parameter file, including the space
	At       map[string]problem.Pos // position of each parameter, by dotted path
	Refused  bool                   // minting must refuse the credential as too large
	Cite     string

	// These texts, by dotted path, grow by their last character. Params has them as long as their grammar allows, if it has a bound.
	Longest []string       // as far as the grammar and the size of a subject allow
	Fill    map[string]int // until this many bytes of the gate are left
}

// EditParams copies parameters, and calls edit for each value with its dotted path. It goes on into the maps and lists that edit returns.
func EditParams(params map[string]any, edit func(path string, value any) any) map[string]any {
	var below func(prefix string, value any) any
	visit := func(path string, value any) any { return below(path+".", edit(path, value)) }
	below = func(prefix string, value any) any {
		switch v := value.(type) {
		case []any:
			out := make([]any, len(v))
			for i := range v {
				out[i] = visit(prefix+strconv.Itoa(i), v[i])
			}
			return out
		case map[string]any:
			out := make(map[string]any, len(v))
			for _, key := range sorted.Keys(v) {
				out[key] = visit(prefix+key, v[key])
			}
			return out
		}
		return value
	}
	return below("", params).(map[string]any)
}

// Payload is an example of the largest message of one kind: its headers, and one JSON value that is written in canonical form.
type Payload struct {
	Name    string
	Pos     problem.Pos
	Headers map[string]string
	JSON    any // string, int64, bool, []any, map[string]any
	Bytes   int // required length of the JSON; 0 if not stated
	Cite    string
}

// SizeTable shows how a fixture's credential grows. It has a row for each length of the space's name and a column for each list length.
type SizeTable struct {
	Name   string
	Pos    problem.Pos
	Like   *Fixture // the base fixture, with the table's own parameters applied
	Lists  []string // the list parameters that are filled
	Text   string   // text of each element; "{n}" becomes its three-digit number
	Counts []int
	Spaces []int // lengths of the space's name
	Cite   string
}

// The fixtures' account keys are derived from published labels, so anyone can sign with them and no space may trust them. A test in
// internal/core/mint/fixtures checks them against the labels.
const (
	FixtureAccount = "AADL4PQA2PCUBG6OV5IETYGLF7KPETDKXS45PX22V5FHQUSY6X45PWOM"
	FixtureSigner  = "ACPD474TX2C35WZMGG63ICKX47A2YL2O3ULCK5UAQ6WLLU4E2IEMPVQA"
)

// IsFixtureKey reports whether public is one of the fixture keys, whose seeds are public.
func IsFixtureKey(public string) bool { return public == FixtureAccount || public == FixtureSigner }
