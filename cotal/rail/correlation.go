package rail

import (
	"context"

	"github.com/cotalctl/cotalctl/wire/ep"
)

type correlationKey struct{}

// WithCorrelation returns a context whose requests carry that trace context (§13.3). A handler's context has its request's.
func WithCorrelation(ctx context.Context, c ep.Correlation) context.Context {
	if c == (ep.Correlation{}) {
		return ctx
	}
	return context.WithValue(ctx, correlationKey{}, c)
}

// CorrelationOf returns the trace context that [WithCorrelation] stored in ctx.
func CorrelationOf(ctx context.Context) ep.Correlation {
	c, _ := ctx.Value(correlationKey{}).(ep.Correlation)
	return c
}
