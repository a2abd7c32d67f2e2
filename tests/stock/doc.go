// Package stock tests nodes that ergo.StartNode has started: together with nodes of package dist,
// and running the store. All its tests are long ones, so the race detector skips them: ergo's own
// network stack has data races.
package stock
