package verify

import (
	"context"
	"strings"

	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// checkInstances compares what the instances report with the files that the command was given.
func (s *facts) checkInstances(ctx context.Context, r *Result) string {
	want := issuer.Expected{Version: login.OriginOf(s.Rules).Version, Space: s.Rules.Space, Now: s.Now(),
		Callout: s.Keys.Callout.Account, Accounts: s.targets()}
	if s.Records != nil {
		want = want.From(*s.Records)
	}
	want.Logins = &login.OriginOf(s.Rules).Logins
	want.Keys = issuer.KeysDigest(s.Keys)
	result, _ := want.Inspect(ctx, func(_ context.Context, account string, _ bool) ([]census.Connection, error) { // Run reports a cancellation
		return s.connections[account].read(r), nil
	}, 0, nil)
	if result.Instances == 0 && r.Status == Pass {
		return r.skip("no instance of callout serve is connected")
	}
	var notes []string
	for _, f := range result.Findings {
		if f.Kind == issuer.Lags || f.Kind == issuer.Down && result.Instances > 0 {
			r.fail(f.Hint, "%s", f.Text)
		} else {
			notes = append(notes, f.Text)
		}
	}
	if len(result.Of(issuer.Unchecked)) > 0 && r.Status == Pass {
		return r.skip("not checked: " + strings.Join(notes, "; "))
	}
	return strings.Join(append([]string{"all have these files, and what they need"}, notes...), "; ")
}
