package mesh

import "context"

type staleKey struct{}

// WithStale returns the context of a request for a change. [Stale] calls tell.
func WithStale(ctx context.Context, tell func(why string)) context.Context {
	return context.WithValue(ctx, staleKey{}, tell)
}

// Stale tells the sender of a change why the head does not have the change yet. Stale does nothing if ctx does not belong to a change.
func Stale(ctx context.Context, why string) {
	if tell, ok := ctx.Value(staleKey{}).(func(string)); ok {
		tell(why)
	}
}
