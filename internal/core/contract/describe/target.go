package describe

import (
	"cmp"
	"strings"

	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Target says in one phrase what the operation of a row acts on, as the row writes it.
func Target(op *contract.Op) string {
	switch op.Kind {
	case contract.OpConsume:
		return strings.Join(op.Verbs, ",") + " " + cmp.Or(op.Consumer, op.Resource+"/"+cmp.Or(op.Name.String(), "*"))
	case contract.OpRead:
		return op.How + " " + op.Resource
	case contract.OpKV:
		return op.Verbs[0] + " " + op.Resource + "/" + op.Key.String()
	case contract.OpStream:
		return strings.Join(op.Verbs, ",") + " " + op.Resource
	case contract.OpServe:
		return op.Subject.String() + " queue " + op.Queue.String()
	}
	return op.Subject.String()
}
