package cbqscmd

import (
	"errors"
	"fmt"
	"io"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

type cbqsGroupCmd struct {
	Create    cbqsGroupCreateCmd    `cmd:"" next:"cbqs consume" help:"Create a consumer group on a lane, and print its id."`
	Show      cbqsGroupShowCmd      `cmd:"" next:"cbqs group update,cbqs consume" help:"Print the configuration and the backlog of a group."`
	Update    cbqsGroupUpdateCmd    `cmd:"" next:"cbqs consume" help:"Change the configuration of a group."`
	Redeliver cbqsGroupRedeliverCmd `cmd:"" next:"cbqs consume" help:"Deliver the records again that a group has given up."`
	Delete    cbqsGroupDeleteCmd    `cmd:"" next:"cbqs group create" help:"Delete a group with its leases and subscriptions."`
}

type cbqsGroupLaneFlag struct {
	Lane *uint64 `help:"The group's lane. Default: the grant's only lane, else 0." placeholder:"N"`
}

// cbqsGroupLimits are the settings of a group that can be updated.
type cbqsGroupLimits struct {
	Visibility    *cbqsMillis `help:"How long a lease lasts, and a record waits for its next attempt." placeholder:"DURATION"`
	MaxVisibility *cbqsMillis `help:"How long a lease may last if it is extended." placeholder:"DURATION"`
	MaxInFlight   *uint32     `help:"How many records may be leased at once." placeholder:"N"`
	MaxAttempts   *uint16     `help:"How often a record is delivered at most." placeholder:"N"`
	Deadline      *cbqsMillis `help:"How long after its append a record is still delivered." placeholder:"DURATION"`
}

func (f cbqsGroupLimits) apply(g *cbqs.GroupConfig) {
	cbqsSet(&g.VisibilityTimeoutMS, f.Visibility)
	cbqsSet(&g.MaxVisibilityMS, f.MaxVisibility)
	cbqsSet(&g.MaxInFlight, f.MaxInFlight)
	cbqsSet(&g.MaxAttempts, f.MaxAttempts)
	cbqsSet(&g.RecordDeadlineMS, f.Deadline)
	if f.Visibility == nil {
		g.VisibilityTimeoutMS = min(g.VisibilityTimeoutMS, g.MaxVisibilityMS)
	}
}

type cbqsGroupCreateCmd struct {
	cbqsGroupLaneFlag
	From cbqsStartFlag `default:"floor" help:"Its first record: floor, head or a sequence. Default: floor, the oldest retained record." placeholder:"START"`
	cbqsGroupLimits
	PerHolder *uint32 `help:"How many records one holder may lease at once; it cannot change. Default: --max-in-flight." placeholder:"N"`
	cbqsSessionFlags
}

func (cbqsGroupCreateCmd) Help() string {
	return "A group delivers each record of its lane to one of its consumers, until one acknowledges it. A limit that is not named is " +
		"the most that the stream allows (cotalctl cbqs settings show).\n\n" + app.Examples("cotalctl cbqs group create --visibility 10s")
}

func (c *cbqsGroupCreateCmd) Run(a *app.App) error {
	return c.withSession(a, func(h *cbqsHolder) error {
		s, err := cbqsAsk[*cbqs.Settings](h, &cbqs.GetStreamSettings{})
		if err != nil {
			return err
		}
		most := s.GroupCeilings
		g := cbqs.GroupConfig{
			LaneID: h.lane(c.Lane), VisibilityTimeoutMS: most.MaxVisibilityMS, MaxVisibilityMS: most.MaxVisibilityMS,
			MaxInFlight: most.MaxInFlight, MaxAttempts: most.MaxAttempts, RecordDeadlineMS: s.Settings.RetentionMS,
		}
		c.apply(&g)
		g.MaxInFlightPerHolder = g.MaxInFlight
		cbqsSet(&g.MaxInFlightPerHolder, c.PerHolder)
		return c.From.try(func(start cbqs.Start) error {
			g.Start = start
			created, err := cbqsAsk[*cbqs.GroupCreated](h, &cbqs.CreateGroup{Config: g})
			if err == nil {
				fmt.Fprintln(a.Stdout, created.GroupID)
				a.Next("cotalctl cbqs consume --lane %d --group %d", g.LaneID, created.GroupID)
			}
			return err
		})
	})
}

// cbqsGroupArg names a group.
type cbqsGroupArg struct {
	Group uint64 `arg:"" help:"The group's id."`
	cbqsGroupLaneFlag
}

func (f cbqsGroupArg) get(h *cbqsHolder) (*cbqs.Group, error) {
	return cbqsAsk[*cbqs.Group](h, &cbqs.GetGroup{LaneID: h.lane(f.Lane), GroupID: f.Group})
}

// backlog returns nil if the provider does not know the request, which is an extension of cotalctl.
func (h *cbqsHolder) backlog(g cbqs.GroupConfig) (*cbqs.Backlog, error) {
	b, err := cbqsAsk[*cbqs.Backlog](h, &cbqs.GetBacklog{LaneID: g.LaneID, GroupID: g.GroupID})
	if errors.Is(err, cbqs.UnknownMethod) {
		return nil, nil
	}
	return b, err
}

func backlogFacts(b *cbqs.Backlog) []fact {
	facts := []fact{{"waiting", b.Waiting}, {"leased", b.Leased}, {"resting", b.Resting}}
	if b.Uncounted > 0 {
		facts = append(facts, fact{"uncounted", b.Uncounted})
	}
	if b.Stalled != 0 {
		facts = append(facts, fact{"stalled", stallOf(b).Error()})
	}
	return facts
}

func stallOf(b *cbqs.Backlog) error { return &cbqs.Error{Code: b.Stalled, Message: b.Cause} }

func (f cbqsJSONFlag) printGroup(w io.Writer, g cbqs.GroupConfig, more ...fact) error {
	return f.print(w, "cotalctl/cbqs-group/v1", append([]fact{
		{"group_id", g.GroupID},
		{"lane_id", g.LaneID},
		{"start", g.Start.Sequence},
		{"visibility_timeout_ms", g.VisibilityTimeoutMS},
		{"max_visibility_ms", g.MaxVisibilityMS},
		{"max_in_flight", g.MaxInFlight},
		{"max_in_flight_per_holder", g.MaxInFlightPerHolder},
		{"max_attempts", g.MaxAttempts},
		{"record_deadline_ms", g.RecordDeadlineMS},
	}, more...))
}

type cbqsGroupShowCmd struct {
	cbqsGroupArg
	GivenUp bool `help:"Print only the sequences of the records that the group has given up."`
	cbqsJSONFlag
	cbqsSessionFlags
}

func (cbqsGroupShowCmd) Help() string {
	return "The backlog is the records that wait for a lease, are leased, or rest before another attempt. If the group gives this holder " +
		"no lease now, stalled says why. given_up counts the records whose delivery has ended without an acknowledgement.\n\n" + app.Examples("cotalctl cbqs group show 1")
}

func (c *cbqsGroupShowCmd) Run(a *app.App) error {
	return c.withSession(a, func(h *cbqsHolder) error {
		g, err := c.get(h)
		if err != nil {
			return err
		}
		if c.GivenUp {
			return c.listGivenUp(h, g.Config)
		}
		b, err := h.backlog(g.Config)
		switch {
		case err != nil:
			return err
		case b == nil:
			h.note("the provider does not report a group's backlog")
			return c.printGroup(a.Stdout, g.Config)
		}
		facts := backlogFacts(b)
		switch u, err := h.givenUp(g.Config, 1); {
		case err != nil:
			return err
		case u == nil:
			h.note("%v", errNoGivenUp)
		default:
			facts = append(facts, fact{"given_up", u.Listed + u.Gone})
			defer h.noteGivenUp(g.Config, u)
		}
		return c.printGroup(a.Stdout, g.Config, facts...)
	})
}

type cbqsGroupUpdateCmd struct {
	cbqsGroupArg
	cbqsGroupLimits
	cbqsJSONFlag
	cbqsSessionFlags
}

func (cbqsGroupUpdateCmd) Help() string {
	return "It changes the limits that are named, and prints the group. Its lane, its start and its limit for one holder cannot change.\n\n" +
		app.Examples("cotalctl cbqs group update 1 --max-attempts 3")
}

func (c *cbqsGroupUpdateCmd) Run(a *app.App) error {
	if c.cbqsGroupLimits == (cbqsGroupLimits{}) {
		return exit.Usage(errors.New("no limit is named"), "cotalctl cbqs group update --help")
	}
	return c.withSession(a, func(h *cbqsHolder) error {
		g, err := c.get(h)
		if err != nil {
			return err
		}
		c.apply(&g.Config)
		if _, err := cbqsAsk[*cbqs.OK](h, &cbqs.UpdateGroup{Config: g.Config}); err != nil {
			return err
		}
		return c.printGroup(a.Stdout, g.Config)
	})
}

type cbqsGroupDeleteCmd struct {
	cbqsGroupArg
	cbqsSessionFlags
}

func (cbqsGroupDeleteCmd) Help() string {
	return "The records stay in the stream. The group's id is never used again.\n\n" + app.Examples("cotalctl cbqs group delete 1")
}

func (c *cbqsGroupDeleteCmd) Run(a *app.App) error {
	return c.withSession(a, func(h *cbqsHolder) error {
		_, err := cbqsAsk[*cbqs.OK](h, &cbqs.DeleteGroup{LaneID: h.lane(c.Lane), GroupID: c.Group})
		if err == nil {
			h.note("the group %d is deleted", c.Group)
		}
		return err
	})
}
