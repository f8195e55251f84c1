package contract

import (
	"github.com/cotalctl/cotalctl/internal/base/problem"
)

// Withdrawal says that a profile lacks a row, or a part of it, on purpose.
type Withdrawal struct {
	Pos     problem.Pos
	Row     string   // an id, or "*" for every row
	Profile string   // a name, or "*" for every profile
	Breaks  []string // the processes that are known to need the row
	Reason  string
}

// Names reports whether the withdrawal is about a row of a profile.
func (w Withdrawal) Names(row, profile string) bool {
	return (w.Row == "*" || w.Row == row) && (w.Profile == "*" || w.Profile == profile)
}

// Withdrawals returns what a contract withdraws, in the order of its files.
func Withdrawals(c *Contract) []Withdrawal { return c.withdrawn }

// Withdraw adds to [Withdrawals].
func Withdraw(c *Contract, w Withdrawal) { c.withdrawn = append(c.withdrawn, w) }
