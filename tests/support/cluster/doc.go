// Package cluster runs store nodes as OS processes on loopback, on free ports and by default
// without EPMD. A test controls an agent node (Node) through the Go API, and a node of cmd/node
// (Shell) through its shell. One cluster can have both kinds. A node can be killed, paused, resumed
// and restarted under the same name.
//
// If the test fails, the nodes' logs are printed. No process outlives the test: each exits when its
// standard input is closed, and on Linux the kernel kills it when the test binary exits.
//
// Tests wait with expect.Eventually, which has a deadline; no test relies on a sleep. TestMain
// must call Main.
package cluster
