package paxoskvtest_test

import (
	"testing"

	"github.com/paxoskv/paxoskv/paxoskvtest"
)

// A test of what happens when the holder of a lock is partitioned from the cluster.
func ExampleCluster_Partition() {
	_ = func(t *testing.T) {
		c := paxoskvtest.Start(t, 3)
		first, err := c.Store(0).Lock(t.Context(), "printer")
		if err != nil {
			t.Fatal(err)
		}

		c.Partition(0)
		<-first.Context().Done()
		second, err := c.Store(1).Lock(t.Context(), "printer")
		if err != nil || second.Token <= first.Token {
			t.Fatal("the lock did not move:", err)
		}
	}
}
