// Package epmd implements the protocol of EPMD, the Erlang port mapper. It provides a client that
// registers and looks up nodes, and a server for hosts without Erlang.
//
// A registration lasts as long as its TCP connection, which makes failover simple on a host without
// Erlang. The first node runs the server. When that node stops, the other nodes' connections close,
// one of them starts a new server, and all register again. Keeper implements this.
package epmd
