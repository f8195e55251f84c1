package reference

import (
	"bytes"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// access records the grants of every profile's samples, across all topologies.
type access struct {
	accounts map[rowOf][]string // the accounts in which a profile has a row, sorted
	letters  map[cellOf][]byte  // a profile's operation letters in one column, with duplicates
}

type rowOf struct{ profile, row, topology string }

type cellOf struct{ profile, column, class string }

// accessOf resolves every sample of every profile in every topology.
func accessOf(c *contract.Contract) (*access, error) {
	a := &access{accounts: map[rowOf][]string{}, letters: map[cellOf][]byte{}}
	stores, err := storesOf(c)
	if err != nil {
		return nil, err
	}
	for _, t := range c.Topologies {
		err := compile.EachSample(c, t, func(p *contract.Profile, s *compile.Scope, err error) error {
			if err != nil {
				return err
			}
			for _, account := range compile.Accounts(c, t, p) {
				grants, err := compile.Resolve(s, account)
				if err != nil {
					return err
				}
				for i := range grants {
					a.addRows(p, t, account, &grants[i])
					a.addOperations(p, stores, &grants[i])
				}
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return a, nil
}

// addRows records that the profile has the grant's rows in account.
func (a *access) addRows(p *contract.Profile, t *contract.Topology, account string, g *compile.Grant) {
	for _, row := range g.Rows {
		key := rowOf{p.Name, row, t.Name}
		if !slices.Contains(a.accounts[key], account) {
			a.accounts[key] = append(a.accounts[key], account)
			slices.Sort(a.accounts[key])
		}
	}
}

// addOperations records the letters of a grant. It skips denies and the rows that every profile has.
func (a *access) addOperations(p *contract.Profile, stores *stores, g *compile.Grant) {
	if g.Deny || slices.Contains(g.Row.Profiles, "*") {
		return
	}
	for column, letters := range stores.reachedBy(g) {
		key := cellOf{p.Name, column, g.Row.Class}
		a.letters[key] = append(a.letters[key], letters...)
	}
}

// cell returns a profile's letters in one column: first those of mediated rows, then those of direct rows.
func (a *access) cell(profile, column string) string {
	var out []string
	for _, class := range []string{contract.ClassMediated, contract.ClassDirect} {
		held, text := a.letters[cellOf{profile, column, class}], ""
		for _, o := range operations {
			if bytes.IndexByte(held, o.letter) >= 0 {
				text += string(o.letter)
			}
		}
		if text != "" {
			out = append(out, class[:1]+":"+text)
		}
	}
	return strings.Join(out, " ")
}
