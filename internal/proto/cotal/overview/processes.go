package overview

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/broker/services/lease"
	"github.com/cotalctl/cotalctl/broker/services/registration"
	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/core/space/doctorinput"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/evictord"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/servicesd"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Processes says whether the plane, the services and the evictor of a space work, for the doctor. It also goes by the names of the
// broker's connections: the plane's socket is on one machine only, and the lease of a killed copy lasts for another 10 s.
func Processes(ctx context.Context, r *servicehandle.Resident, seen doctorinput.Seen, flags string) []doctor.Service {
	evicts := seen.Connected(func(name string) bool { return strings.HasPrefix(name, evictord.ClientName) })
	evictor := doctor.Service{Name: "evictor", Status: doctor.Pass, Got: "connected"}
	startEvictor := "cotalctl plane evictor" + flags
	first := ""
	if !evicts {
		evictor.Got, evictor.Hint = "down, so no takeover or retirement can finish", "start it: "+startEvictor
		first = startEvictor + ", then "
	}

	plane := doctor.Service{Name: "plane", Status: doctor.Fail}
	startPlane := first + "cotalctl plane serve" + flags
	client := api.Operator(r.Dir.Path(), r.Name)
	_, err := api.Show.Call(ctx, client, api.Who{Name: registration.Services.Dot()})
	_, answered := errors.AsType[*api.Error](err)
	switch claims := seen.Connected(func(name string) bool { return name == servicehandle.DutyName(barrierProfile) }); {
	case !claims:
		plane.Got, plane.Hint = "down, so nobody gets a login token or is activated", "start it: "+startPlane
	case errors.Is(err, api.ErrNoPlane):
		plane.Status, plane.Got = doctor.Pass, "connected, from another machine or directory"
	case err != nil && !answered:
		plane.Got, plane.Hint = "connected, but it does not answer", "stop that process, and start it again: "+startPlane
	default:
		plane.Status, plane.Got = doctor.Pass, Up
	}

	services := doctor.Service{Name: "services", Status: doctor.Pass, Got: Up}
	if !seen.Connected(servicesd.Works) || leaseLapsed(ctx, r) {
		services.Status, services.Got = doctor.Fail, "down, so calls, actions and durable delivery have stopped"
		services.Hint = "start a copy, unless a standby is taking over: " + first + "cotalctl services serve" + flags
		if plane.Status == doctor.Fail {
			plane.Hint += ", then cotalctl services serve" + flags
		}
	}
	if plane.Got != Up {
		return []doctor.Service{plane, services, evictor}
	}
	ledger, err := api.Show.Call(ctx, client, api.Who{})
	if err != nil {
		plane.Got, plane.Hint = "up, but it has not listed its principals in time", "to check their durables, run again with a larger --timeout"
	}
	if i := slices.IndexFunc(ledger, func(p api.Principal) bool { return p.Pending != "" }); i >= 0 && !evicts {
		evictor.Status, evictor.Got = doctor.Fail, "down, so this cannot finish: "+ledger[i].Pending+" of "+ledger[i].Principal
	}
	local := " --dir " + show.Arg(r.Dir.Path()) + " --space " + r.Name // the plane's socket takes no server
	return append([]doctor.Service{plane, services, evictor}, undelivered(ledger, seen, local)...)
}

// barrierProfile has one of the connections that make up the plane's claim.
const barrierProfile = "auth-barrier"

// undelivered reports the active agents that lack one of their two durables.
func undelivered(ledger []api.Principal, seen doctorinput.Seen, directory string) (states []doctor.Service) {
	for _, p := range ledger {
		who, err := wire.ParsePrincipal(p.Principal)
		if err != nil || p.State != "active" || p.Pending != "" || p.Endpoint != "" || registration.Own(who) {
			continue
		}
		suffix := who.Dash() + "-" + p.UID
		missing := slice.Filter([]string{"dm_" + suffix, "dlv_" + suffix}, func(name string) bool { return !seen.Consumer(name) })
		if len(missing) > 0 {
			states = append(states, doctor.Service{Name: "agent " + p.Principal, Status: doctor.Fail,
				Got: "it gets no stored messages without its durable " + strings.Join(missing, " and "),
				Hint: "the copies of channel messages that waited for dlv_ are lost with it, and a new dm_ repeats all stored direct messages; " +
					"to create what is missing, run cotalctl principal activate " + show.Word(p.Principal) + directory})
		}
	}
	return states
}

// leaseLapsed reports whether the lease is known to have no holder. A directory without the signing key cannot read it.
func leaseLapsed(ctx context.Context, r *servicehandle.Resident) bool {
	nc, err := look(ctx, r, "supervisor", duty.InAuthority, map[string]any{})
	if err != nil {
		return false
	}
	defer nc.Close()
	holder, err := lease.Holder(ctx, nc, ep.Space(r.Name))
	return err == nil && holder == ""
}
