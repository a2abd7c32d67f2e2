package paxos_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/markdown"
	"github.com/paxoskv/paxoskv/tests/support/messagetypes"
)

// componentsByName has the words of the columns Sender and Receiver.
var componentsByName = map[string]paxos.Component{
	"proposer": paxos.Proposer, "acceptor": paxos.Acceptor, "member": paxos.Member,
	"observer": paxos.Observer, "repairer": paxos.Repairer, "driver": paxos.Driver,
}

func parseComponents(t *testing.T, cell string) (set paxos.Component) {
	for name := range strings.SplitSeq(cell, ", ") {
		require.Contains(t, componentsByName, name)
		set |= componentsByName[name]
	}
	return set
}

func TestProtocolPageHasTheTableOfMessages(t *testing.T) {
	specs := make(map[string]paxos.Spec)
	for _, b := range messagetypes.All() {
		specs[typeName(b)] = paxos.SpecOf(b)
	}
	relaying := map[bool]string{true: "allowed", false: "never"}
	for _, row := range markdown.Read(t, "../../docs/internals/protocol.md").Table("Messages") {
		name := strings.Trim(row["Message"], "`")
		spec, ok := specs[name]
		require.True(t, ok, "%s is no message, or the page lists it twice", name)
		delete(specs, name)
		require.Equal(t, spec.Sender, parseComponents(t, row["Sender"]), "the sender of %s", name)
		require.Equal(t, spec.Receiver, parseComponents(t, row["Receiver"]), "the receiver of %s", name)
		require.Equal(t, string(spec.Capability), strings.Trim(row["Capability"], "`"), "the capability of %s", name)
		require.Equal(t, relaying[spec.Relayable], row["Relaying"], "the relaying of %s", name)
		require.NotEmpty(t, row["Purpose"], "the purpose of %s", name)
	}
	require.Empty(t, specs, "the page lacks these messages")
}
