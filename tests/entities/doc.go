// Package entities runs one set of scenarios against the Go hosts, the Erlang hosts, and mixtures
// of both. The scenarios follow the lifecycle table of docs/internals/entities.md, and use only
// what an application can use.
package entities
