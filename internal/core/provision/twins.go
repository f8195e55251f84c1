package provision

import (
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/files"
)

// storeFolders has the names in the folders of a server's store: streams by account, and consumers by account and stream.
type storeFolders map[[2]string]files.Names

// around returns the folder that has the stream or consumer of an action.
func (f storeFolders) around(a Action) files.Names {
	key := [2]string{a.Account}
	if a.Kind == KindConsumer {
		key[1], _, _ = strings.Cut(a.Name, "/")
	}
	if f[key] == nil {
		f[key] = files.Names{}
	}
	return f[key]
}

// RefuseTwins refuses to create a stream or consumer whose name differs only by case from another, because a server keeps each in a folder
// of that name. existing names consumers that the plan may not have.
func RefuseTwins(plan *Plan, existing ...Action) {
	folders := storeFolders{}
	for _, a := range existing {
		folders.around(a).Add(a.Name)
	}
	onDisk := map[[2]string]bool{} // by account and stream; a stream comes before its consumers
	var created []*Action
	for i, a := range plan.Actions {
		stream, _, _ := strings.Cut(a.Name, "/")
		key := [2]string{a.Account, stream}
		onDisk[key] = onDisk[key] || a.onDisk
		switch {
		case a.Kind == KindRecord, a.Action == Refuse, !onDisk[key]:
		case a.Action == Create:
			created = append(created, &plan.Actions[i])
		default:
			folders.around(a).Add(a.Name)
		}
	}
	for _, a := range created {
		if twin := folders.around(*a).Claim(a.Name); twin != "" {
			a.Action = Refuse
			a.Reason = files.TwinReason(a.Name, twin) + ": " + files.TwinHint
		}
	}
}
