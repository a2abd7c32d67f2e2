// Package paxoskvtest runs a cluster inside a test, so that an application can be tested against
// the real store, including node failures and partitions.
//
//	func TestLockIsLostInPartition(t *testing.T) {
//		c := paxoskvtest.Start(t, 3)
//		lock, err := c.Store(0).Lock(t.Context(), "printer")
//		...
//		c.Partition(0)
//		<-lock.Context().Done()
//	}
//
// The nodes are numbered from 0, and node i is named "node<i>@127.0.0.1". They use free loopback
// ports, a random cookie and no EPMD, so clusters of parallel tests are independent. They stop when
// the test finishes.
//
// # Ergo applications
//
// Each node is an ergo node that behaves like one from dist.StartNode. [Options.Node] adds
// applications to it, which start again with each [Cluster.Restart].
//
// All nodes run in one program, so an application must use the store of its own node. paxoskv.Of
// returns that store. paxoskv.Default and the package-level functions use it if their context is
// derived from the Context of one of the node's processes, as that of a pauseuntil.Child is. With
// any other context they use the program's oldest running store, which may belong to another test.
// So does paxoskv.Default as an entity.Local: pass [Cluster.Store] or the process instead.
//
// ergo has two limits here. It sends node.EventNetwork only on the program's newest node.
// And the race detector may report a race within ergo if a message or exit signal reaches
// one of the application's processes while that process exits, or if the test calls
// ApplicationStop. To leave out these reports, add
// -gcflags=github.com/ergo-services/ergo/node=-race=false to go test -race.
//
// # Erlang nodes
//
// Start the Erlang node with [Cluster.Cookie] and "-start_epmd false -erl_epmd_port PORT". Then
// call AddStaticRoute and Connect on each [Cluster.Node]. Partitions do not affect these
// connections.
package paxoskvtest
