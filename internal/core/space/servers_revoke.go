package space

import (
	"fmt"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// AwaitOwnBroker waits for a broker that is starting or frozen on the directory, and connects to it. It has loaded the accounts without the
// revocation, and needs a push.
func (v *Servers) AwaitOwnBroker() error {
	ctx := v.Env.Context
	if !v.NoServer || !keydir.Awaited(ctx, v.Dir) {
		return nil
	}
	limit := time.Until(v.began.Add(v.Req.Timeout))
	defer retry.Announce(ctx, "the broker of "+show.Path(v.Req.Dir)+" to answer", limit.Round(time.Second))()
	return retry.For(ctx, limit, 50*time.Millisecond, func() (again bool, err error) {
		if running := v.Dir.Serving(ctx); running != nil {
			v.NoServer = false
			v.own = running
			v.url = running.URL
			return false, target.InTurn(v.CheckAccess, v.link)
		}
		if !keydir.Awaited(ctx, v.Dir) {
			return false, nil
		}
		return true, exit.Refused(fmt.Errorf("the revocation is recorded, but the broker that runs on %s does not answer", show.Path(v.Req.Dir)),
			"run it again when the broker answers, or restart the broker")
	})
}

// PushToRest calls enforce whenever a search has found more servers.
func (v *Servers) PushToRest() error {
	return v.search(v.PushToLinked, func(why error) {
		left := time.Until(v.began.Add(v.Timeout)).Round(time.Second)
		v.Say(fmt.Sprintf("note: the change is in force on %s; waiting up to %v for all servers to answer: %s", strings.Join(v.Reached(), ", "), left, why))
	})
}
