package servicehandle

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/nats/sysapi"
)

// Storage is the bytes that JetStream may keep in files.
type Storage struct{ Total, Free int64 }

// LeastStorage returns the least storage among the named servers, as far as they answer.
func LeastStorage(ctx context.Context, r *Resident, servers []string) (none Storage, err error) {
	nc, err := r.dialer(ctx).Doctor("")
	if err != nil {
		return none, err
	}
	defer nc.Close()
	least, answers := Storage{math.MaxInt64, math.MaxInt64}, 0
	err = sysapi.Gather(ctx, nc, "$SYS.REQ.SERVER.PING.VARZ", nil, 500*time.Millisecond, func(data []byte) (bool, error) {
		var answer struct {
			Server struct{ Name string }
			Data   struct {
				JetStream struct {
					Config struct {
						Max int64 `json:"max_storage"`
					}
					Stats struct{ Storage int64 }
				}
			}
		}
		js := &answer.Data.JetStream
		if json.Unmarshal(data, &answer) == nil && slices.Contains(servers, answer.Server.Name) && js.Config.Max > 0 {
			least.Total = min(least.Total, js.Config.Max)
			least.Free = min(least.Free, js.Config.Max-js.Stats.Storage)
			answers++
		}
		return answers == len(servers), nil
	})
	if err == nil && answers == 0 {
		err = errors.New("none has answered")
	}
	if err != nil {
		return none, connect.Explained("ask the servers for their storage", err)
	}
	return least, nil
}

// CheckStorage is [CheckStorage] with the doctor's credential of the directory.
func (r *Resident) CheckStorage(ctx context.Context) error {
	nc, err := r.dialer(ctx).Doctor("")
	if err != nil {
		return err
	}
	defer nc.Close()
	return space.CheckStorage(ctx, nc, r.Contract)
}
