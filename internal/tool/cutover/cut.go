// Package cutover moves a space from one contract to its successor (docs/design/keys.md#cutover). check.go takes the parts
// listed under the successor's key "cutover", and tests which ones old credentials still reach. plan.go plans and verifies the steps.
package cutover

import (
	"cmp"
	"fmt"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// Locations of a credential, or of the whole cut, relative to the new space.
const (
	InPlace = "in place" // in an account of the new space
	Beside  = "beside"   // in the account of another space
	Foreign = "foreign"  // in an account that the directory does not have
	System  = "system"
)

// Cut is a contract and the one that it replaces.
type Cut struct {
	*contract.Cutover
	Old, New *contract.Contract
	Name     string // the name or path that New was loaded from
}

// Load finds the new contract: the one in choice; else the space's contract, if that is a successor of another; else the default.
func Load(choice record.Choice, rec record.Record) (*Cut, error) {
	name := cmp.Or(choice.Contract, rec.Contract, choice.Default)
	next, _, err := record.Choice{Contract: choice.Contract, Default: choice.Default}.Load(rec)
	if err == nil && next.Cutover == nil && choice.Contract == "" {
		name = choice.Default
		next, err = record.LoadContract(name)
	}
	if err != nil {
		return nil, err
	}
	if next.Cutover == nil {
		return nil, exit.Usage(fmt.Errorf("contract %s does not replace another contract", next.Name), "--contract names the new one, such as "+choice.Default)
	}
	c := &Cut{Cutover: next.Cutover, New: next, Name: name}
	if rec.Contract != "" && !rec.Is(c.From) && !rec.Is(next.Name) {
		return nil, exit.Usage(fmt.Errorf("space %s uses neither %s nor %s", rec.Space, c.From, next.Name), "name another with --space")
	}
	c.Old, err = record.LoadContract(c.From)
	return c, err
}
