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

// ActRead is the key of owners that stands for all readActions.
const ActRead = "read"

// readActions are what the readers of a store may do: every way to its messages except a snapshot.
var readActions = []string{ActSubscribe, "stream.info", "stream.msg-get", "stream.direct-get",
	"consumer.create", "consumer.info", "consumer.next", "consumer.ack", "consumer.delete"}

// ActionsOf returns the actions on a store that a key of its owners stands for.
func ActionsOf(key string) (actions []string) {
	switch key {
	case ActWrite, ActSubscribe:
		return []string{key}
	case ActRead:
		return readActions
	}
	for _, v := range Verbs(key) {
		if !v.Account {
			actions = append(actions, v.Name)
		}
	}
	return actions
}
