package dist

import "context"

// Probe reports whether a connected node replies to a liveness probe before ctx is done. Erlang
// nodes reply without any application code. After a reply, the connection does not time out for at
// least two thirds of Options.Silence.
func (w *Wire) Probe(ctx context.Context, name string) bool {
	c := w.table.connection(name)
	return c != nil && c.respondsToProbe(ctx)
}
