// Package effect lets a command that works on a private copy of its keys and records save them before anything happens that others can see.
// The guard travels in the context, because the steps that have effects share nothing else.
package effect

import "context"

type key struct{}

// Guard returns a context in which [Before] calls save.
func Guard(ctx context.Context, save func() error) context.Context {
	return context.WithValue(ctx, key{}, save)
}

// Before must succeed before a server is changed, or a credential is handed out. Without a guard it does nothing.
func Before(ctx context.Context) error {
	if save, ok := ctx.Value(key{}).(func() error); ok {
		return save()
	}
	return nil
}
