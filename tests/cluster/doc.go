// Package cluster starts nodes of the store as OS processes on loopback, with free ports
// and without EPMD. A test controls them through the Go API, with package agent (Node), or
// through the shell of the program cmd/node (Shell). Both kinds can be in one cluster. A
// node can be killed, paused, continued, and restarted under its name.
//
// If the test fails, the logs of the nodes are shown. No process outlives the test, however
// it ends: on Linux the kernel kills them when the test binary is gone, and each ends when
// its standard input does.
//
// Tests wait with expect.Eventually, which has a deadline; no test relies on a sleep. TestMain
// must call Main.
package cluster
