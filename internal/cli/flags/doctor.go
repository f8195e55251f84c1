package flags

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// FitFlags configure, or skip, the doctor's checks that run before a command writes to servers.
type FitFlags struct {
	Servers    int            `group:"Check of the servers:" help:"Number of servers that must answer. Default: all that are known." placeholder:"N"`
	Cluster    map[string]int `group:"Check of the servers:" help:"Number of servers that must answer in another cluster." placeholder:"NAME=N"`
	SkipDoctor string         `group:"Check of the servers:" help:"Skip the doctor's checks. The reason, 10 to 200 characters, goes into the log of the space." placeholder:"REASON"`
}

// Length limits for the reason of --skip-doctor, in characters.
const (
	leastReason = 10
	mostReason  = 200
)

// Check validates the flags.
func (f FitFlags) Check(a *app.App) error {
	if err := CheckCounts(a.Given["servers"], f.Servers, f.Cluster); err != nil {
		return err
	}
	if !a.Given["skip-doctor"] {
		return nil
	}
	return checkReason(f.SkipDoctor)
}

// CheckCounts rejects server counts below 1.
func CheckCounts(given bool, servers int, clusters map[string]int) error {
	if given && servers < 1 {
		return exit.Usage(fmt.Errorf("--servers must be at least 1, not %d", servers), "leave it out to have the servers counted")
	}
	for _, name := range sorted.Keys(clusters) {
		if name == "" || clusters[name] < 1 {
			return exit.Usage(fmt.Errorf("--cluster needs a name and at least 1 server, not %q with %d", name, clusters[name]), "")
		}
	}
	return nil
}

// CheckAddress validates one NAME=HOST:PORT of --address.
func CheckAddress(name, address string) error {
	if _, rest, ok := strings.Cut(address, "://"); ok {
		address = rest
	}
	host, port, err := net.SplitHostPort(strings.TrimSuffix(address, "/"))
	if n, bad := strconv.ParseUint(port, 10, 16); name == "" || err != nil || host == "" || bad != nil || n == 0 {
		return exit.Usage(fmt.Errorf("--address needs a server's name and HOST:PORT, not %q with %q", name, address), "such as --address n2=nats.example.com:4223")
	}
	return nil
}

func checkReason(reason string) error {
	const hint = "give a reason for the log, such as --skip-doctor 'n3 is being replaced, ticket 4711'"
	n := utf8.RuneCountInString(strings.TrimSpace(reason))
	switch {
	case n < leastReason || n > mostReason:
		return exit.Usage(fmt.Errorf("the reason for --skip-doctor must have %d to %d characters, not %d", leastReason, mostReason, n), hint)
	case !utf8.ValidString(reason) || strings.ContainsFunc(reason, func(r rune) bool { return !unicode.IsPrint(r) }):
		return exit.Usage(errors.New("the reason for --skip-doctor must be one line of printable text"), hint)
	case problem.Redact(reason) != reason:
		return exit.Usage(errors.New("the reason for --skip-doctor is logged, so it cannot contain a seed or a JWT"), hint)
	}
	return nil
}

// Before returns the request for the checks that precede the named command.
func (f FitFlags) Before(a *app.App, command string, servers connect.Servers) space.FitRequest {
	r := space.FitRequest{Command: command, Servers: cmp.Or(f.Servers, servers.Expected), Cluster: f.Cluster, SkipDoctor: f.SkipDoctor}
	if r.Cluster == nil {
		r.Cluster = servers.Clusters
	}
	if a.Given["timeout"] { // ignore the default: with one server down, the checks would wait that long
		r.Wait = servers.Timeout
	}
	return r
}
