package transfer_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/transfer"
)

func id(name string) paxos.NodeID { return paxos.NodeID{Name: name, Incarnation: 1} }

func TestSourcesOfAMerge(t *testing.T) {
	first := paxos.NewConfig(1, 3, []paxos.NodeID{id("a"), id("b"), id("c")})
	grown := first.Online(first.Grow())
	added := grown.Add(id("d"))
	replaced := added.Replace(id("c"), id("e"))
	type done = map[string]paxos.Epoch
	for name, c := range map[string]struct {
		self    string
		sources done
		suffice bool
	}{
		"another former member":                    {"a", done{"b": 0}, true},
		"a member that has filled a vacant seat":   {"a", done{"d": 0}, false},
		"a replacement that has merged":            {"a", done{"e": 4}, true},
		"two members that have merged":             {"e", done{"a": 2, "d": 0}, true},
		"a member that only votes":                 {"e", done{"a": 0, "d": 0}, false},
		"the predecessor and a merged member":      {"e", done{"c": 3, "a": 2}, true},
		"a predecessor that has missed an epoch":   {"e", done{"c": 2, "a": 2}, false},
		"the predecessor, who may not have merged": {"e", done{"c": 3, "d": 0}, false},
	} {
		var sources []transfer.Source
		for source, epoch := range c.sources {
			sources = append(sources, transfer.Source{Node: id(source), Done: epoch})
		}
		plan := transfer.Plan{Config: &replaced, Self: id(c.self), Purpose: transfer.Merge}
		require.Equal(t, c.suffice, plan.Suffice(sources), name)
	}
}
