package provision

import (
	"context"
	"fmt"

	"golang.org/x/mod/semver"

	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
)

// A consumer keeps its position when it gets a wider filter, and so never sees the older messages of its new subjects. A work queue holds
// only what nobody has processed, so there the consumer can go back for them.

const (
	rewindMark  = "cotalctl.rewind" // in the metadata until that is done, so that the next run finishes a killed one
	rewindSince = "v2.14"
)

func rewindRequest(stream, name string) string { return "CONSUMER.RESET." + stream + "." + name }

// planRewind prepares the action of a work queue's consumer for a rewind, if it may need one and its server can do it.
func planRewind(a *Action, stream string) {
	d := a.Durable
	metadata := d.Actual.Config.Metadata()
	unfinished := metadata[rewindMark] != nil
	version := semver.MajorMinor(fmt.Sprint("v", metadata["_nats.ver"]))
	d.CanRewind = (d.Widens || unfinished) && semver.Compare(version, rewindSince) >= 0
	if !d.CanRewind {
		return
	}
	a.Needs = rewindRequest(stream, d.Actual.Name)
	if unfinished {
		d.Rewinds = true
		a.Diff = append(a.Diff, "goes back to the oldest message, which an earlier run has left undone")
	}
}

// rewind gives a consumer its next configuration, and sends it back to the oldest message. Open pull requests stay.
func (p *planner) rewind(ctx context.Context, c *Conn, stream, name string, next resources.Config) error {
	next.Metadata()[rewindMark] = "true"
	if err := writeConsumer(ctx, c, "update", stream, name, next); err != nil {
		return err
	}
	request := rewindRequest(stream, name)
	reset := func(c *Conn) error { return c.api(ctx, request, map[string]int{"seq": 1}, nil) }
	if err := p.session.once(ctx, p.account, request, reset); err != nil {
		return err
	}
	delete(next.Metadata(), rewindMark)
	delete(next.Metadata(), narrowedMark) // no message is unacknowledged any more
	return writeConsumer(ctx, c, "update", stream, name, next)
}
