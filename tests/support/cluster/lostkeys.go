package cluster

import (
	"errors"
	"testing"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/agent"
	"github.com/paxoskv/paxoskv/tests/support/badvalue"
)

// StartUncached starts three members with EPMD and data directories, and without a value cache. It
// stores the text keys a, mutable, permanent and z. The second and the third have values for Lose.
func StartUncached(t *testing.T) (c *Cluster, nodes []*Node) {
	t.Helper()
	c = New(t, Setup{EPMD: true, Disk: t.TempDir()})
	for number := 1; number <= 3; number++ {
		nodes = append(nodes, c.StartNode(number, func(a *agent.Config) { a.Limits.Cache = 1 }))
	}
	c.WaitReady(nodes...)
	for _, args := range [][]string{{"a", "1"}, {"z", "2"}, {"mutable", badvalue.Named("mutable")}, {"permanent", badvalue.Named("permanent"), "--permanent"}} {
		OnFirst(t, c, 0, "", append([]string{"kv", "set"}, args...)...)
	}
	return c, nodes
}

// Lose damages the value of a text key, which is a result of badvalue.Named, on all nodes.
func (c *Cluster) Lose(t *testing.T, through *Node, key string) {
	t.Helper()
	c.LoseNamed(t, through, []byte(key), key)
}

// LoseNamed is Lose for any key whose value contains the result of badvalue.Named for name.
func (c *Cluster) LoseNamed(t *testing.T, through *Node, key any, name string) {
	t.Helper()
	badvalue.Lose(t, name, c.setup.Disk, func() bool {
		_, err := through.Get(key)
		return errors.Is(err, paxoskv.ErrDamaged)
	})
}

// StartWithLostKeys is StartUncached, and loses the values of mutable and permanent.
func StartWithLostKeys(t *testing.T) (*Cluster, []*Node) {
	t.Helper()
	c, nodes := StartUncached(t)
	c.Lose(t, nodes[0], "mutable")
	c.Lose(t, nodes[0], "permanent")
	return c, nodes
}
