//go:build integration && unix

package programs

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// takeFirstEpoch does what the manager does for a listed instance, but looks for it every millisecond instead of every second.
func (r *rig) takeFirstEpoch(ctx context.Context, plane duty.Plane, endpoint string) error {
	var head ep.Govern
	for head.Instances["main"] == "" {
		if _, err := duty.Read(ctx, r.records, ep.GovernKey(endpoint), &head); err != nil || store.Sleep(ctx, time.Millisecond) != nil {
			return errors.Join(err, ctx.Err())
		}
	}
	principal := head.Owner + "." + head.Instances["main"]
	mapping, err := duty.Mapping(ctx, r.records, principal)
	if err == nil {
		_, err = plane.Takeover(ctx, ep.Caller{ID: principal, UID: mapping.UID}, 1)
	}
	return err
}

func TestEndpointIsAddedBeforeTheManagerTakesIt(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	plane := r.env().Plane
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	var takeovers sync.WaitGroup
	for i := range 3 {
		def := ep.Definition{Endpoint: fmt.Sprint("com.acme.dice", i), Commands: []ep.CommandDefinition{{Declaration: ep.Declaration{Name: "roll"}}}}
		takeovers.Go(func() {
			if err := r.takeFirstEpoch(ctx, plane, def.Endpoint); err != nil {
				t.Errorf("the takeover of %s: %v", def.Endpoint, err)
			}
		})
		if file, err := r.Register(def, "main", nil); err != nil || len(file) == 0 {
			t.Errorf("the addition of %s: got %v and a file of %d bytes", def.Endpoint, err, len(file))
		}
	}
	takeovers.Wait()
}
