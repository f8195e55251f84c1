package service

import (
	"context"
	"errors"
	"log/slog"

	"github.com/cotalctl/cotalctl/broker/callout"
	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/internal/login/live"
)

const ruleKey = "rule"

// observe updates the metrics and logs one line for a request. It omits the client's user name and connection name, because either may
// contain the token.
func (s *Service) observe(o callout.Outcome) {
	s.metrics.count(o)
	s.herd.count(o)
	level, message, attrs := slog.LevelInfo, "admitted", make([]slog.Attr, 0, 16)
	if o.Refusal != nil {
		level, message = slog.LevelWarn, "refused"
		detail, hint := o.Refusal.Err.Error(), ""
		if refusal, ok := errors.AsType[*identity.Refusal](o.Refusal); ok {
			detail, hint = refusal.Detail, refusal.Hint
		}
		var secrets []string
		if r := o.Request; r != nil {
			secrets = []string{r.ConnectOptions.Token, r.ConnectOptions.Password}
		}
		attrs = append(attrs, slog.String("reason", o.Refusal.Reason), slog.String("detail", live.ForLog(detail, secrets...)))
		if hint != "" {
			attrs = append(attrs, slog.String("hint", live.ForLog(hint, secrets...)))
		}
	}
	attrs = append(attrs, o.Attrs...)
	if r := o.Request; r != nil {
		attrs = append(attrs, slog.String("host", live.ForLog(r.ClientInformation.Host)), slog.String("server", r.Server.ID),
			slog.Uint64("cid", r.ClientInformation.ID))
	}
	s.log.LogAttrs(context.Background(), level, message, append(attrs, slog.Int64("took_us", o.Took.Microseconds()))...)
}
