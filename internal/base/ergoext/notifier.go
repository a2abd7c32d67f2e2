package ergoext

import (
	"context"

	"github.com/ergo-services/ergo/etf"
)

// Notifier takes a message for the HandleInfo of a process, or reports that it does not serve that
// process. Unlike a mailbox, it drops nothing while the process is in a Call.
type Notifier func(to etf.Pid, message etf.Term) bool

type notifierKey struct{}

// WithNotifier returns a context for whose processes Deliver tries a Notifier before the mailbox.
func WithNotifier(ctx context.Context, notify Notifier) context.Context {
	return context.WithValue(ctx, notifierKey{}, notify)
}
