package sandbox

import (
	"slices"
	"strings"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/tool/learn/record"
)

// Missing names what programs asked for and neither found nor created: stores, consumers and responders.
func Missing(seen record.Seen) []string {
	var missing []string
	created := map[string]bool{}
	for _, p := range seen.Programs {
		for _, op := range p.Operations {
			stream, name := record.Target(op.Subject)
			store := storeName(stream)
			consumer := "consumer " + name + " of " + store
			switch {
			case op.ErrCode == int(server.JSStreamNotFoundErr):
				missing = append(missing, store)
			case op.ErrCode == int(server.JSConsumerNotFoundErr) && name != "*":
				missing = append(missing, consumer)
			case op.Answer == record.Nobody:
				missing = append(missing, "a service or stream for "+op.Subject)
			case op.ErrCode == 0 && record.WantsBody(op.Subject):
				created[store], created[consumer] = true, true
			}
		}
	}
	slices.Sort(missing)
	return slices.DeleteFunc(slices.Compact(missing), func(what string) bool { return created[what] })
}

// Conflicts names the stores that programs could not create because they exist with other settings.
func Conflicts(seen record.Seen) (stores []string) {
	for _, p := range seen.Programs {
		for _, op := range p.Operations {
			if op.ErrCode == int(server.JSStreamNameExistErr) {
				stream, _ := record.Target(op.Subject)
				stores = append(stores, storeName(stream))
			}
		}
	}
	slices.Sort(stores)
	return slices.Compact(stores)
}

func storeName(stream string) string {
	if name, ok := strings.CutPrefix(stream, "KV_"); ok {
		return "bucket " + name
	}
	if name, ok := strings.CutPrefix(stream, "OBJ_"); ok {
		return "object store " + name
	}
	return "stream " + stream
}
