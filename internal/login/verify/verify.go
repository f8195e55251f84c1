// Package verify checks an auth callout on live servers, without changing them. The table checks in verify.go lists all checks.
package verify

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/nats/natsconf"
)

// ClientName is the name of the connections that the command makes.
const ClientName = "cotalctl callout verify"

// Request describes the intended setup, and how to try it.
type Request struct {
	Keys     *calloutkeys.Keys
	Rules    *login.Rules
	Records  *target.State      // those of apply; may be nil
	Sentinel string             // the JWT that clients connect with in operator mode; "" if it is not known
	Configs  []*natsconf.Config // the servers' configuration files, matched to servers by digest
	Allow    []string           // users, tags and accounts that are intended exceptions
	Skip     []string           // names of checks

	Token      string  // a valid token, or ""
	TokenBytes int     // size of the longest token that must fit
	Rate       float64 // logins per second; 0 measures it with Token

	Client      []nats.Option // options for trial logins: TLS and the sentinel
	Certificate bool          // the options in Client include a certificate, which may be admitted whatever the token
	Now         func() time.Time
}

type check struct {
	name string
	// run records problems in the result. It returns the summary to show if there are none.
	run func(*facts, context.Context, *Result) string
}

var checks = []check{
	{"servers", (*facts).checkServers},
	{"keys", (*facts).checkKeys},
	{"xkey", (*facts).checkXKey},
	{"delegation", (*facts).checkDelegation},
	{"sentinel", (*facts).checkSentinel},
	{"default-sentinel", (*facts).checkDefaultSentinel},
	{"control-line", (*facts).checkControlLine},
	{"bypass", (*facts).checkBypass},
	{"queue-group", (*facts).checkQueueGroup},
	{"service", (*facts).checkService},
	{"herd", (*facts).checkHerd},
	{"instances", (*facts).checkInstances},
}

// Names lists the checks in the order of a report.
func Names() (names []string) {
	for _, c := range checks {
		names = append(names, c.name)
	}
	return names
}

// CheckNames refuses a name that no check has.
func CheckNames(names []string) error {
	for _, name := range names {
		if !slices.Contains(Names(), name) {
			return exit.Usage(fmt.Errorf("there is no check %q", name), "the checks are "+strings.Join(Names(), ", "))
		}
	}
	return nil
}

// Run asks the servers over nc, a connection in the system account, and runs the checks. An error means that there is no report.
func Run(ctx context.Context, nc *nats.Conn, req Request) (*Report, error) {
	s, err := gather(ctx, nc, req)
	if err != nil {
		return nil, err
	}
	report := &Report{Schema: Schema, Mode: mode(req.Keys.OperatorMode())}
	for _, c := range checks {
		r := Result{Check: c.name, Status: Pass, Problems: []Problem{}}
		if slices.Contains(req.Skip, c.name) {
			r.Summary = r.skip("left out with --skip")
		} else if summary := c.run(s, ctx, &r); len(r.Problems) == 0 {
			r.Summary = summary
		}
		report.Checks = append(report.Checks, r)
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	return report, nil
}

func mode(operator bool) string {
	if operator {
		return "operator"
	}
	return "configuration"
}

// allowed reports whether one of the names is an intended exception.
func (r *Request) allowed(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return name != "" && slices.Contains(r.Allow, name) })
}
