package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
)

func TestEveryClientCommandHasTheFlagAt(t *testing.T) {
	for _, c := range withSubcommands(commandsByGroup(rootCommand())...) {
		if !c.HasSubCommands() && !slices.Contains([]string{"node", "local", "rename", "token", "help", "completion"}, c.Name()) {
			require.NotNil(t, c.Flags().Lookup("at"), commandName(c))
		}
	}
}

func TestNodesOfAtCountAsNamedOnlyIfTheyRespond(t *testing.T) {
	asked := func(n doctorNodes, responding ...string) string {
		var facts doctor.Facts
		for _, name := range []string{"node1@a", "node1@b", "node1@gone"} {
			node := doctor.Node{Name: name, Asked: slices.Contains(n.named, name) || slices.Contains(n.at, name)}
			if slices.Contains(responding, name) {
				node.Report = new(status.Report)
			}
			facts.Nodes = append(facts.Nodes, node)
		}
		n.selectAsked(facts)
		var names []string
		for _, node := range facts.Nodes {
			if node.Asked {
				names = append(names, node.Name)
			}
		}
		return strings.Join(names, " ")
	}
	at, running := []string{"node1@a", "node1@gone"}, []string{"node1@a", "node1@b"}
	require.Equal(t, "node1@a", asked(doctorNodes{at: at}, running...))
	require.Equal(t, "node1@a node1@gone", asked(doctorNodes{at: at}), "none responds")
	require.Equal(t, "node1@gone", asked(doctorNodes{at: at, named: at[1:]}, running...))
}
