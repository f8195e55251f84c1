package space

import (
	"cmp"
	"fmt"
	"time"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// CheckDirMade refuses --server for a directory that does not exist yet. The server cannot trust the new operator, so the command would
// fail and leave a useless directory.
func CheckDirMade(req Request) error {
	if req.Server == "" || req.PlanOnly || !record.IsVacant(req.Dir) {
		return nil
	}
	return exit.Failed(ErrNoKeys(req),
		"name its directory with --dir, or its operator with --operator; for a new server, provision the space without --server first, "+
			"and run it with the output of cotalctl broker config")
}

// maxClockSkew limits the difference between the local clock and a server's. With a larger one, the server may reject a command's
// one-minute credential, and a revocation dated now may miss recent credentials.
const maxClockSkew = 10 * time.Second

// clocksAgree fails if a server's clock is too far from the local one. Call it before the first change.
func clocksAgree(report *doctor.Report) error {
	return cmp.Or(slice.Map(report.Servers, func(s doctor.ReportServer) error { return checkClock(s.Name, s.Ahead) })...)
}

func checkClock(server string, ahead time.Duration) error {
	if ahead.Abs() <= maxClockSkew {
		return nil
	}
	side := "ahead of"
	if ahead < 0 {
		side = "behind"
	}
	return exit.Refused(fmt.Errorf("server %s is %v %s this clock; the limit is %v", server, ahead.Abs().Truncate(time.Second), side, maxClockSkew),
		"correct the clock with NTP and run it again; nothing was changed")
}

// ErrNoKeys returns the error for --server with a directory that does not exist yet.
func ErrNoKeys(req Request) error {
	return fmt.Errorf("server %s cannot trust the keys of %s, which do not exist yet", connect.Redacted(req.Server), show.Path(req.Dir))
}
