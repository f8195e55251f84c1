package space

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// storageWait limits how long a stopped server delays the start of a service.
const storageWait = 5 * time.Second

// CheckStorage fails if the servers' sync interval or max_payload do not meet the contract. A service calls it before it acknowledges
// anything. nc uses the doctor role's credential.
//
// Only servers that answer are checked, so a service can start while one server of a cluster is down.
func CheckStorage(ctx context.Context, nc *nats.Conn, c *contract.Contract) error {
	floors := doctor.Floors{Payload: c.Broker.MaxPayload, Sync: contract.Syncs(c)}
	if floors == (doctor.Floors{}) {
		return nil
	}
	snapshot, err := Gather(ctx, nc, doctor.Options{Timeout: min(nc.Opts.Timeout, storageWait)})
	if err != nil {
		return connect.Explained("ask the servers for their settings", err)
	}
	return judgeStorage(doctor.Judge(snapshot, floors, doctor.Expect{}).Checks, floors, c.Name)
}

// judgeStorage fails if a server has failed one of the two checks, or if no server has passed a check that the contract needs.
func judgeStorage(results []doctor.Result, floors doctor.Floors, contractName string) error {
	unanswered := map[string]bool{payloadCheck: floors.Payload > 0, syncCheck: floors.Sync}
	var faults, hints []string
	for _, r := range results {
		aboutStorage := r.ID == payloadCheck || r.ID == syncCheck
		switch {
		case !aboutStorage || r.Server == nil: // skip other checks, and results that name no server
		case r.Status == doctor.Pass:
			unanswered[r.ID] = false
		case r.Status == doctor.Fail:
			faults = append(faults, fmt.Sprintf("%s %s on %q: %s (expected: %s)", r.ID, r.Title, *r.Server, r.Got, r.Want))
			hints = append(hints, r.Hint)
		}
	}
	switch {
	case len(faults) > 0:
		return exit.Refused(fmt.Errorf("the servers do not meet the requirements of contract %s: %s", contractName, strings.Join(faults, "; ")),
			strings.Join(slices.Compact(hints), "; "))
	case unanswered[payloadCheck] || unanswered[syncCheck]:
		return exit.Failed(errors.New("no server with JetStream reported its settings"), "cotalctl doctor says why")
	}
	return nil
}
