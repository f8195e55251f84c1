package cotal

import (
	"context"
	"errors"

	"github.com/cotalctl/cotalctl/cotal/internal/inbox"
	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// askServices calls a command of the services' endpoint "delivery". result may be nil.
func (c *Conn) askServices(ctx context.Context, command string, args, result any) error {
	c = c.root()
	answer, err := c.caller.Call(ctx, rail.Call{Op: ep.DeliveryContract().Commands[command].Op(ep.Delivery), Mode: ep.Self, Args: args})
	if failure, ok := errors.AsType[*Error](err); ok && failure.Code == ep.Unavailable && answer.Error == nil && inbox.Connected(c.nc) {
		failure.Message = "the services of space " + string(c.space) + " are not running"
	}
	if err != nil || result == nil {
		return err
	}
	if err := ep.Unmarshal(answer.Data, result); err != nil {
		return ep.Errorf(ep.Internal, ep.Executed, "the answer to %s is unreadable: %v", command, err)
	}
	return nil
}

// Read asks the space's read service for one page. The service checks that the principal may read what the query asks for.
func (c *Conn) Read(ctx context.Context, q ep.Query) (page ep.Page, err error) {
	err = c.askServices(ctx, ep.ReadCommand, q, &page)
	for i := 0; i < len(page.Items) && err == nil; i++ {
		if page.Items[i].Size > 0 {
			err = c.readParts(ctx, ep.Query{Of: q.Of, Name: q.Name, After: q.After, Since: q.Since, Max: 1}, &page.Items[i])
		}
	}
	return page, err
}

// readParts fetches the remaining parts of an item that was returned as raw bytes, because it is not I-JSON or is too large for one answer.
func (c *Conn) readParts(ctx context.Context, q ep.Query, item *ep.Stored) error {
	for item.Data = item.Part; len(item.Data) < item.Size; {
		var page ep.Page
		q.Offset = len(item.Data)
		if err := c.askServices(ctx, ep.ReadCommand, q, &page); err != nil {
			return err
		} else if len(page.Items) != 1 || page.Items[0].Seq != item.Seq || len(page.Items[0].Part) == 0 {
			return declined(ep.Conflict, "%.200s has changed while it was read", item.Subject)
		}
		item.Data = append(item.Data, page.Items[0].Part...)
	}
	item.Size, item.Part = 0, nil
	return nil
}

// readOne reads one fact or record into value, and returns its sequence: 0 if there is none.
func (c *Conn) readOne(ctx context.Context, of, name string, value any) (uint64, error) {
	page, err := c.Read(ctx, ep.Query{Of: of, Name: name})
	if err != nil || len(page.Items) == 0 {
		return 0, err
	}
	if err := ep.Unmarshal(page.Items[0].Data, value); err != nil {
		return 0, declined(ep.Internal, "%s %s is unreadable: %v", of, name, err)
	}
	return page.Items[0].Seq, nil
}

// readData returns the data of one item, or nil if the item does not exist.
func (c *Conn) readData(ctx context.Context, of, name string) ([]byte, error) {
	page, err := c.Read(ctx, ep.Query{Of: of, Name: name})
	if err != nil || len(page.Items) == 0 {
		return nil, err
	}
	return page.Items[0].Data, nil
}

// Peers returns the principals that can get messages, whether they are online or not.
func (c *Conn) Peers(ctx context.Context) (all []ep.Peer, err error) {
	for q := (ep.Query{Of: ep.OfPeers, Max: store.MaxBatch}); ; {
		page, err := c.Read(ctx, q)
		for _, item := range page.Items {
			var peer ep.Peer
			if ep.Unmarshal(item.Data, &peer) == nil {
				all = append(all, peer)
			}
		}
		if q.After = page.Next; err != nil || page.Next == 0 {
			return all, err
		}
	}
}

// Waiting counts what the space keeps for the principal.
func (c *Conn) Waiting(ctx context.Context) (w ep.Waiting, err error) {
	_, err = c.readOne(ctx, ep.OfWaiting, "", &w)
	return w, err
}
