package agent

import (
	"context"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/tests/support/writes"
)

// Writes is a request for concurrent writes.
type Writes struct {
	Writes  []writes.Write
	Timeout time.Duration
}

// WriteResult is the result of one write.
type WriteResult struct{ Err *Error }

// Write runs the writes, and returns their results in the same order.
func (n *Node) Write(batch Writes, results *[]WriteResult) error {
	ctx, cancel := context.WithTimeout(context.Background(), batch.Timeout)
	defer cancel()
	*results = make([]WriteResult, len(batch.Writes))
	var running sync.WaitGroup
	for i, w := range batch.Writes {
		running.Go(func() { (*results)[i].Err = toError(n.writer.Run(ctx, w)) })
	}
	running.Wait()
	return nil
}

// StartBoxes calls the method of writes.Writer.
func (n *Node) StartBoxes(_ struct{}, _ *struct{}) error { return n.writer.StartBoxes() }

// StartSinks calls the method of writes.Writer.
func (n *Node) StartSinks(_ struct{}, _ *struct{}) error { return n.writer.StartSinks() }

// ReleaseAll calls the method of writes.Writer.
func (n *Node) ReleaseAll(timeout time.Duration, _ *struct{}) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return n.writer.ReleaseAll(ctx)
}
