// Package clients tests the Erlang and Elixir clients, their guides, and plain gen_server requests
// from BEAM nodes, against real nodes. Most tests run on each OTP release of package beam.
package clients
