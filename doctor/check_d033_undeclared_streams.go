package doctor

import (
	"fmt"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
)

// judgeUndeclared (D033) reports streams in the space's accounts that the contract does not declare.
func judgeUndeclared(j *judging) []Result {
	return j.perSpaceAccount("only declared streams", func(h *seenAccount) finding {
		f := finding{unseen: h.unseen, got: "none"}
		known := j.known(h)
		for _, name := range h.names() {
			if known(name) || j.keptForMQTT(h, name) {
				continue
			}
			actual, server := h.streams[name].anyCopy()
			r := Result{Object: "stream " + name, Status: Fail, Server: at(server), Got: "in account " + h.account,
				Hint: "it stores messages outside the contract's control: find out who made it; this deletes it, and its messages are lost: " +
					j.inAccount(h, "stream", "rm", name)}
			if actual != nil {
				r.Got += ", " + captures(actual)
			}
			left := actual != nil && j.expect.Shape.Made(actual.Config)
			if left && actual.Config["republish"] == nil { // apply takes that setting from a stream that it leaves
				r.Status = Pass
				r.Got += "; its metadata says that it was removed from the policy"
				r.Hint = "it keeps its messages for a revert; to delete it, run " + j.provisioner() + " --delete " + show.Arg(storeName(name))
			}
			if name == j.expect.Scratch {
				r.Hint = "this is the scratch stream of a running or killed probe: run cotalctl doctor --active once to remove it"
			}
			f.rows = append(f.rows, r)
		}
		return f
	})
}

// storeName returns the name by which a policy calls a stream, bucket or object store.
func storeName(stream string) string {
	if name, ok := strings.CutPrefix(stream, "KV_"); ok {
		return name
	}
	return strings.TrimPrefix(stream, "OBJ_")
}

// captures describes a stream's subjects, mirror or sources.
func captures(s *Stream) string {
	for _, field := range []string{"mirror", "sources"} {
		if v := s.Config[field]; v != nil {
			return (resources.Change{Field: field, New: v}).String()
		}
	}
	subjects, _ := s.Config["subjects"].([]any)
	out := slice.Map(subjects, func(v any) string { return fmt.Sprint(v) })
	return "captures " + strings.Join(out, ", ")
}
