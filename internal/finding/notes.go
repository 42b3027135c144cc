package finding

import "context"

type withoutNotesKey struct{}

// WithoutNotes marks a request that asks only for problems. The causes in a note can take seconds.
func WithoutNotes(ctx context.Context) context.Context {
	return context.WithValue(ctx, withoutNotesKey{}, true)
}

// WantsNotes reports whether a request has no mark of [WithoutNotes].
func WantsNotes(ctx context.Context) bool { return ctx.Value(withoutNotesKey{}) == nil }
