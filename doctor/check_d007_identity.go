package doctor

import (
	"fmt"
	"slices"
	"strings"
)

// judgeIdentity (D007) checks that dialing a server's address reaches that server. One matching address is enough.
func judgeIdentity(j *judging) []Result {
	if len(j.snap.Identities) == 0 {
		return nil
	}
	const want = "the server is reachable at its own address"
	var slips []Result
	for _, name := range j.expect.Named {
		if !slices.ContainsFunc(j.view.members, func(m *member) bool { return m.Name == name }) {
			slips = append(slips, Result{Status: Skip, Object: "address of " + name, Got: "no server of that name answered", Want: want,
				Hint: "see the names of the servers below, and " + idFanOut})
		}
	}
	return append(slips, j.perServer(want, func(m *member) (string, Status, string) {
		var elsewhere, silent []string
		for _, id := range j.snap.Identities {
			switch {
			case id.Of != m.ID:
			case id.Found.ID == m.ID && id.Error == "":
				return id.Address, Pass, ""
			case id.Found.ID != "" && id.Found.ID != m.ID:
				elsewhere = append(elsewhere, fmt.Sprintf("%s leads to %s (%s)", id.Address, id.Found.Name, id.Found.ID))
			default:
				silent = append(silent, strings.TrimPrefix(id.Address+": "+id.Error, ": "))
			}
		}
		const hint = "give its address from this machine with --address "
		switch {
		case len(elsewhere) > 0:
			return strings.Join(append(elsewhere, silent...), "; "), Fail, "find out who answers in its name, or " + hint + m.Name + "=HOST:PORT"
		case len(silent) > 0:
			return strings.Join(silent, "; "), Skip, hint + m.Name + "=HOST:PORT"
		}
		return "there was no time to connect to its address", Skip, "raise --timeout, or " + hint + m.Name + "=HOST:PORT"
	})...)
}
