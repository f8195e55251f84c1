package doctor

import (
	"slices"

	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// Service is the state of a process that clients depend on, such as an auth callout. A snapshot does not have it.
type Service struct {
	Name   string // such as "callout"
	Status Status
	Got    string
	Hint   string
}

// judgeServices (D070) reports what the caller has found out about such processes.
func judgeServices(j *judging) (rows []Result) {
	serverAway := slices.ContainsFunc(j.view.census.Clusters(), func(c *census.Cluster) bool { return len(c.Absent()) > 0 })
	for _, s := range j.expect.Services {
		if serverAway && s.Status == Fail && s.Hint != "" {
			s.Hint = "a server is missing, so first give it a minute to move to another; then " + s.Hint
		}
		rows = append(rows, Result{Object: s.Name, Status: s.Status, Got: s.Got, Want: "it runs and answers", Hint: s.Hint})
	}
	return rows
}
