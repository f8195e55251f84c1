package contract

import (
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/slice"
)

// Owners is the kind of invariant that the loader makes from the owners of a store or a subject family.
const Owners = "owners"

// The actions of [Invariant].Owners on subjects. A store also has one action for each API verb, such as "stream.msg-get".
const (
	ActWrite     = "write"
	ActSubscribe = "subscribe"
)

// OwnersOf returns the declaration of a store's owners, or nil.
func OwnersOf(c *Contract, store string) *Invariant {
	return slice.Find(c.Invariants, func(inv *Invariant) bool { return inv.Kind == Owners && slices.Contains(inv.On, store) })
}

// ReservesWrites reports whether an invariant names the only profiles that may publish on its families.
func ReservesWrites(inv *Invariant) bool {
	_, stated := inv.Owners[ActWrite]
	return stated || inv.Kind == ExclusiveWrite
}
