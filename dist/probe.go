package dist

import "context"

// Probe reports whether a connected node replies to a probe before ctx is done. Every running Erlang node does so by
// itself. After a reply, the connection does not time out for at least two thirds of Options.Silence.
func (w *Wire) Probe(ctx context.Context, name string) bool {
	l := w.table.link(name)
	return l != nil && l.answers(ctx)
}
