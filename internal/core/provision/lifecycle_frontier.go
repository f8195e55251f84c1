package provision

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
)

// frontierName starts the placeholder {frontier.S} in a lifecycle's KV entries: stream S's last sequence when the lifecycle began.
const frontierName = "frontier"

// frontiers returns, for each stream that needs it, the sequence after which the user's durables start. That is the sequence in the user's
// KV entry or, if there is none yet, the stream's current last sequence.
func (l *lifecycle) frontiers(ctx context.Context) (map[string]uint64, error) {
	out, err := l.lastSequences(ctx)
	if err != nil {
		return nil, err
	}
	named := map[string]bool{}
	for i := range l.decl.Records {
		nameFrontiers(l.decl.Records[i].Value, named)
	}
	for _, stream := range sorted.Keys(named) { // a record may also name a stream on which the user has no durable
		if _, known := out[stream]; !known {
			if out[stream], err = l.lastSequence(ctx, stream); err != nil {
				return nil, err
			}
		}
	}
	for i := range l.decl.Records {
		if err := l.recorded(ctx, &l.decl.Records[i], out); err != nil {
			return nil, err
		}
	}
	return out, nil
}

func (l *lifecycle) lastSequences(ctx context.Context) (map[string]uint64, error) {
	out := map[string]uint64{}
	named := map[string]bool{}
	for i := range l.decl.Records {
		nameFrontiers(l.decl.Records[i].Value, named)
	}
	for _, d := range l.decl.Durables {
		c := l.session.space.Contract.Consumers[d.Consumer]
		if _, known := out[c.Resource]; known || d.Keep || !named[c.Resource] && c.Start != contract.StartAfterFrontier {
			continue // already read, outlives the lifecycle, or needs no frontier
		}
		seq, err := l.lastSequence(ctx, c.Resource)
		if err != nil {
			return nil, err
		}
		out[c.Resource] = seq
	}
	return out, nil
}

func (l *lifecycle) lastSequence(ctx context.Context, resource string) (uint64, error) {
	stream, err := l.scope.StreamName(resource)
	if err != nil {
		return 0, err
	}
	conn, err := l.conn(ctx, l.scope.Account(resource))
	if err != nil {
		return 0, err
	}
	info, err := conn.streamOnce(ctx, stream)
	if err != nil {
		return 0, err
	}
	return info.State.Last, nil
}

// recorded overwrites frontiers with the sequences in an existing KV entry. Any client that can publish to its subject may have written the
// entry, so it is parsed strictly: each value must be a sequence that the stream has reached.
func (l *lifecycle) recorded(ctx context.Context, r *contract.LifecycleRecord, frontiers map[string]uint64) error {
	bucket, key, conn, err := l.locate(ctx, r)
	if err != nil {
		return err
	}
	existing, err := conn.get(ctx, bucket, key)
	if err != nil || !existing.exists() {
		return err
	}
	var v any
	if err := resources.Unmarshal(existing.value, &v); err != nil {
		return fmt.Errorf("entry %s/%s is not JSON: %w; deprovision it, or restore it", bucket, key, err)
	}
	found := map[string]uint64{}
	declared := r.Value
	if stored, ok := v.(map[string]any); ok && declared.Map != nil { // an older entry lacks what was added since
		declared.Map = maps.Clone(declared.Map)
		maps.DeleteFunc(declared.Map, func(key string, _ contract.Node) bool { return stored[key] == nil && slices.Contains(r.Added, key) })
	}
	if err := readFrontiers(declared, v, found); err != nil {
		return fmt.Errorf("entry %s/%s %w; deprovision it, or restore it", bucket, key, err)
	}
	for stream, seq := range found {
		if now, ok := frontiers[stream]; ok && seq > now {
			return fmt.Errorf("entry %s/%s: frontier %d of %s is beyond the stream's last sequence %d", bucket, key, seq, stream, now)
		}
		frontiers[stream] = seq
	}
	return nil
}

// readFrontiers collects the values in v at the positions where the declaration n has {frontier.X}.
func readFrontiers(n contract.Node, v any, out map[string]uint64) error {
	if n.Map != nil {
		m, ok := v.(map[string]any)
		if !ok {
			return errors.New("is not the record that the contract declares")
		}
		for _, k := range sorted.Keys(n.Map) {
			if err := readFrontiers(n.Map[k], m[k], out); err != nil {
				return err
			}
		}
		return nil
	}
	if stream, ok := frontierOf(n); ok {
		seq, err := sequence(v)
		if err != nil {
			return fmt.Errorf("%w at {%s}", err, n.Text.Source)
		}
		out[stream] = seq
		return nil
	}
	if namesFrontier(n) {
		return errors.New("cannot be read back: a frontier must be a map entry of its own")
	}
	return nil
}

// frontierOf returns the stream id S if n is exactly the placeholder {frontier.S}.
func frontierOf(n contract.Node) (string, bool) {
	if n.Text == nil || len(n.Text.Parts) != 1 {
		return "", false
	}
	path := n.Text.Parts[0].Path
	if len(path) != 2 || path[0] != frontierName {
		return "", false
	}
	return path[1], true
}

// nameFrontiers collects the streams whose frontiers n refers to.
func nameFrontiers(n contract.Node, out map[string]bool) {
	if n.Text != nil {
		for _, path := range n.Text.Paths() {
			if len(path) == 2 && path[0] == frontierName {
				out[path[1]] = true
			}
		}
	}
	for _, e := range n.List {
		nameFrontiers(e, out)
	}
	for _, e := range n.Map {
		nameFrontiers(e, out)
	}
}

// namesFrontier reports whether n refers to any frontier.
func namesFrontier(n contract.Node) bool {
	named := map[string]bool{}
	nameFrontiers(n, named)
	return len(named) > 0
}

// sequence reads a stored stream sequence.
func sequence(v any) (uint64, error) {
	num, ok := v.(json.Number)
	if !ok {
		return 0, errors.New("holds no number")
	}
	seq, err := strconv.ParseUint(num.String(), 10, 63)
	if err != nil {
		return 0, errors.New("holds no sequence")
	}
	return seq, nil
}
