package driver

import (
	"github.com/paxoskv/paxoskv/internal/disk"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// reportCheckpoint passes the start or the end of a checkpoint to the state machine, which paces
// its copying by them.
func (c *committer) reportCheckpoint() {
	running := runningCheckpoint(c.disk)
	if running == c.checkpoint {
		return
	}
	c.checkpoint = running
	c.driver.step(func(n *machine.Node, out *paxos.Output) { n.SetCheckpoint(now(), running != nil, out) })
}

// runningCheckpoint returns nil if the store runs no checkpoint, or never does.
func runningCheckpoint(s disk.Store) <-chan struct{} {
	if c, ok := s.(disk.Checkpointer); ok {
		return c.RunningCheckpoint()
	}
	return nil
}
