package cbqscmd

import (
	"errors"
	"fmt"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

type cbqsLaneCmd struct {
	Create cbqsLaneCreateCmd `cmd:"" next:"cbqs append,cbqs grant" help:"Create a lane, and print its id."`
	Close  cbqsLaneCloseCmd  `cmd:"" next:"cbqs lane list" help:"Close a lane to appends, permanently."`
	List   cbqsLaneListCmd   `cmd:"" next:"cbqs lane create,cbqs consume" help:"List the created lanes that the grant covers."`
}

type cbqsLaneCreateCmd struct{ cbqsSessionFlags }

func (cbqsLaneCreateCmd) Help() string {
	return "A lane is a part of a stream that a grant or a group can name. Lane 0 is always there.\n\n" + app.Examples("cotalctl cbqs lane create")
}

func (c *cbqsLaneCreateCmd) Run(a *app.App) error {
	return c.withSession(a, func(h *cbqsHolder) error {
		created, err := cbqsAsk[*cbqs.LaneCreated](h, &cbqs.CreateLane{})
		if err == nil {
			fmt.Fprintln(a.Stdout, created.LaneID)
			a.Next("cotalctl cbqs append hello --lane %d%s", created.LaneID, a.Repeat("grant", "key"))
		}
		return err
	})
}

type cbqsLaneCloseCmd struct {
	Lane uint64 `arg:"" help:"The lane's id."`
	cbqsSessionFlags
}

func (cbqsLaneCloseCmd) Help() string {
	return "Its records stay until retention drops them.\n\n" + app.Examples("cotalctl cbqs lane close 1")
}

func (c *cbqsLaneCloseCmd) Run(a *app.App) error {
	return c.withSession(a, func(h *cbqsHolder) error {
		_, err := cbqsAsk[*cbqs.OK](h, &cbqs.CloseLane{LaneID: c.Lane})
		if err == nil {
			h.note("the lane %d is closed", c.Lane)
		}
		return err
	})
}

type cbqsLaneListCmd struct {
	cbqsJSONFlag
	cbqsSessionFlags
}

func (cbqsLaneListCmd) Help() string { return app.Examples("cotalctl cbqs lane list") }

type cbqsLaneJSON struct {
	Lane   uint64      `json:"lane_id"`
	Status cbqs.Status `json:"status"`
}

func (c *cbqsLaneListCmd) Run(a *app.App) error {
	return c.withSession(a, func(h *cbqsHolder) error {
		lanes, err := h.lanes()
		if err != nil {
			return err
		}
		if c.json() {
			return c.print(a.Stdout, "cotalctl/cbqs-lanes/v1", []fact{{"lanes", lanes}})
		}
		for _, lane := range lanes {
			status, _ := lane.Status.MarshalText() // the decoder accepts only known values
			fmt.Fprintf(a.Stdout, "%d\t%s\n", lane.Lane, status)
		}
		return nil
	})
}

// lanes lists all lanes. A holder cannot ask for the page limit, so it halves the page size until the broker accepts it.
func (h *cbqsHolder) lanes() ([]cbqsLaneJSON, error) {
	const most = 1 << 17 // twice what the chain can allow
	lanes := []cbqsLaneJSON{}
	request := &cbqs.ListLanes{Limit: uint32(cbqs.DefaultParams().MaxLaneListPage)}
	for pages := 0; pages < most && len(lanes) < most; pages++ {
		page, err := cbqsAsk[*cbqs.Lanes](h, request)
		if errors.Is(err, cbqs.PageLimitInvalid) && request.Limit > 1 {
			request.Limit /= 2
			continue
		} else if err != nil {
			return nil, err
		}
		for _, lane := range page.Lanes {
			lanes = append(lanes, cbqsLaneJSON{lane.LaneID, lane.Status})
		}
		if request.AfterLaneID = page.NextAfterLaneID; request.AfterLaneID == nil {
			return lanes, nil
		}
	}
	return nil, exit.Failed(errors.New("the broker's list of lanes does not end"), "tell the provider")
}
