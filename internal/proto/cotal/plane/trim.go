package plane

import (
	"context"
	"encoding/json"
	"maps"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// trimDirect makes room in a bounded stream DM. The specification gives it limits retention, so it keeps what was read, and at its bound it
// refuses new messages. Once it is half full, this purges the messages that nobody waits for.
func (s *Server) trimDirect(ctx context.Context) error {
	if info, err := s.space.Dir.Space(s.space.Name); err != nil || info.Limits.MaxBytes == 0 {
		return err
	}
	name, session := ep.Space(s.space.Name).Stream("DM"), s.space.Holders(space.Principal).Space.Open()
	defer session.Close()
	account := s.space.Topology.Account("DM", duty.InSpace)
	inspector, err := s.dial(ctx, space.Duty{Profile: "inspector", Account: account})
	if err != nil {
		return err
	}
	defer inspector.Close()
	var stream nats.StreamInfo
	request := &nats.Msg{Subject: "$JS.API.STREAM.INFO." + name}
	if err := store.Request(ctx, inspector, request, &stream); err != nil || stream.State.Bytes <= uint64(stream.Config.MaxBytes)/2 {
		return err
	}
	request.Data = []byte(`{"subjects_filter":">"}`)
	if err := store.Request(ctx, inspector, request, &stream); err != nil {
		return err
	}
	read := map[string]uint64{} // for each recipient's filter, the last sequence that may go
	for subject := range stream.State.Subjects {
		if tokens := strings.SplitAfter(subject, "."); len(tokens) > 5 {
			read[strings.Join(tokens[:5], "")+">"] = stream.State.LastSeq
		}
	}
	durables, err := session.ConsumerInfos(ctx, account, name)
	if err != nil {
		return err
	}
	unclaimed := maps.Clone(read)
	for _, d := range durables {
		filter, _ := d.Config["filter_subject"].(string)
		delete(unclaimed, filter)
		if last, has := read[filter]; has && d.Pending+d.Unacked > 0 {
			read[filter] = min(last, max(d.AckFloor.Seq+1, uint64(resources.Number(d.Config["opt_start_seq"])))-1)
		} else if has {
			read[filter] = min(last, d.Delivered.Seq)
		}
	}
	for filter := range unclaimed {
		if s.mayGetDurable(ctx, filter) {
			delete(read, filter)
		}
	}
	return s.purge(ctx, name, read)
}

// mayGetDurable reports whether the recipient of a filter may be in its activation, whose durable will start at an earlier message.
func (s *Server) mayGetDurable(ctx context.Context, filter string) bool {
	tokens := strings.Split(filter, ".")
	status, err := s.plane.Show(ctx, wire.Principal{Owner: tokens[3], Actor: tokens[4]})
	return cotal.CodeOf(err) != cotal.NotFound && cotal.CodeOf(err) != cotal.BadRequest && status.State != retired
}

func (s *Server) purge(ctx context.Context, stream string, upTo map[string]uint64) error {
	purger, err := s.dial(ctx, space.Duty{Profile: "purger", Values: cotal.Params{"uid": newID()}})
	if err != nil {
		return err
	}
	defer purger.Close()
	for _, filter := range sorted.Keys(upTo) {
		if upTo[filter] == 0 { // the server takes a sequence of 1 for none, and would purge everything
			continue
		}
		body, _ := json.Marshal(nats.StreamPurgeRequest{Subject: filter, Sequence: upTo[filter] + 1}) // cannot fail: a string and a number
		if err := store.Request(ctx, purger, &nats.Msg{Subject: "$JS.API.STREAM.PURGE." + stream, Data: body}, nil); err != nil {
			return err
		}
	}
	return nil
}
