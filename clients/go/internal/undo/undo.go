// Package undo lets the GORM dialector hand the driver a function along with a statement. The
// driver calls it if the statement succeeds and its transaction then fails with ErrRetryable.
package undo

import "context"

type key struct{}

// With returns a context for one statement.
func With(ctx context.Context, undo func()) context.Context {
	return context.WithValue(ctx, key{}, undo)
}

// From returns the function of the context, or nil.
func From(ctx context.Context) func() {
	undo, _ := ctx.Value(key{}).(func())
	return undo
}
