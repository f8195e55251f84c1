package servicesd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
)

var errBelowFloor = errors.New("it does not meet the contract's requirements")

const (
	proofWait = time.Minute
	// scanned is how many of the oldest and of the newest keys are read to find deletion markers. Any other marker causes an error when it is
	// read.
	scanned = 500
)

// proveStores checks that the streams have their protected settings, and that no permanent record was deleted (§13.8, §13.12).
func (t *term) proveStores() error {
	ctx, cancel := context.WithTimeout(t.ctx, proofWait)
	defer cancel()
	floors, err := api.StoreFloors.Call(ctx, t.config.Plane, api.Done{})
	if err != nil {
		return err
	}
	g := duty.NewGroup(ctx, &t.env)
	defer g.Stop()
	inspectors, lastRecord := map[string]*nats.Conn{}, uint64(0)
	for _, floor := range floors.Streams {
		if inspectors[floor.Account] == nil {
			if inspectors[floor.Account], err = g.Dial(ctx, "inspector", floor.Account, nil); err != nil {
				return err
			}
		}
		last, err := proveStream(ctx, inspectors[floor.Account], floor)
		if err != nil {
			return fmt.Errorf("stream %s: %w", floor.Name, err)
		} else if floor.Name == "KV_"+t.env.Space.Bucket("records") {
			lastRecord = last
		}
	}
	nc, err := g.Dial(ctx, "mapping-reader", duty.InAuthority, nil)
	for _, pattern := range floors.NeverDeleted {
		if err == nil {
			err = findMarker(ctx, store.Bucket(nc, t.env.Space.Bucket("records")), pattern, lastRecord)
		}
	}
	return err
}

// proveStream checks a stream against its declared configuration, and returns its last sequence.
func proveStream(ctx context.Context, nc *nats.Conn, floor api.Floor) (uint64, error) {
	var info struct {
		Config json.RawMessage
		State  struct {
			Last uint64 `json:"last_seq"`
		}
	}
	ask := func() error {
		return store.Request(ctx, nc, &nats.Msg{Subject: "$JS.API.STREAM.INFO." + floor.Name}, &info)
	}
	if err := jsapi.ConfirmMissing(ctx, nc, ask); store.CodeOf(err) == jsapi.CodeNoStream {
		return 0, fmt.Errorf("%w: it does not exist", errBelowFloor)
	} else if err != nil {
		return 0, err
	}
	actual, err := resources.Decode(info.Config)
	if err != nil {
		return 0, err
	}
	declared, err := resources.Decode(floor.Config)
	if err != nil {
		return 0, err
	} else if floor.FormerRetention != "" && actual["retention"] == floor.FormerRetention {
		declared["retention"] = floor.FormerRetention
	}
	formerly, _ := resources.Decode(floor.Formerly) // most streams have none
	for _, c := range resources.Diff(actual, declared) {
		if slices.Contains(floor.Protect, c.Field) && !resources.Outdated(formerly, c) {
			return 0, fmt.Errorf("%w: restore %s", errBelowFloor, c)
		}
	}
	return info.State.Last, nil
}

// findMarker looks for a deletion marker among the oldest and the newest keys that match pattern.
func findMarker(ctx context.Context, records store.Store, pattern string, last uint64) error {
	for _, after := range []uint64{0, last - min(last, scanned)} {
		read := 0
		for _, err := range records.List(ctx, pattern, after) {
			if err != nil {
				return err
			} else if read++; read == scanned {
				break
			}
		}
		if read < scanned {
			break
		}
	}
	return nil
}
