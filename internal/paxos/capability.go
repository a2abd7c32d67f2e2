package paxos

import "slices"

// Capability names an extension of the protocol or of the gen_server requests. Nodes exchange these names, and
// clients ask for them, so a released name never changes its meaning. Nodes of c78995d and 9fe3901 have none.
type Capability string

// The capabilities. To add one, declare it here and append it to supported.
const (
	// CapExchange is the exchange of capabilities itself.
	CapExchange Capability = "capabilities"
)

// supported lists the capabilities of this version.
var supported = []Capability{
	CapExchange,
}

// Supported returns the capabilities of this version.
func Supported() []Capability { return slices.Clone(supported) }
