package disk

import (
	"github.com/paxoskv/paxoskv/internal/node/codec"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// CapabilitiesName is the side file that has the capabilities of the members. Release 0.4 and
// earlier ignore it, so it needs no new format. If it is missing or damaged, they are unknown until
// the members report them again.
const CapabilitiesName = "paxoskv.capabilities"

// Capabilities implements Store.
func (s *disk) Capabilities() []paxos.MemberCapabilities {
	all, err := codec.ReadCapabilities(s.capabilities.read())
	if err != nil {
		return nil
	}
	return all
}

// SaveCapabilities implements Store.
func (s *disk) SaveCapabilities(all []paxos.MemberCapabilities) error {
	value, err := codec.AppendCapabilities(nil, all)
	if err != nil {
		return err
	}
	return s.capabilities.write(value)
}
