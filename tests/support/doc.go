// Package support contains no code. The packages below it serve the tests of all other packages:
//
//   - expect: waits for a condition or a channel value
//   - machinetest: a deterministic in-memory cluster of state machines
//   - messagetypes: the types of all messages of the protocol
//   - apptest: ergo nodes in the test's process, with or without the store, and clusters of them
//   - storetest: clusters of nodes from paxoskv.Start, and helpers for those of paxoskvtest
//   - cluster, agent: store nodes as OS processes
//   - beam: Erlang and Elixir nodes that evaluate expressions
//   - erlclient: such nodes beside a cluster, with or without the Erlang client
//   - release: the source and cmd/node of each release
//   - cache, repo: builds that the suites share, and the paths of the repository
//   - spawn: child processes, their logs, and RPC over their standard streams
//   - lan: network namespaces with packet loss, delay and partitions
//   - linear: linearizability checkers
//   - alarms: the workload and the checker of alarms in the chaos suite
//   - batching: the kind with group commit in the chaos suite
//   - transfers: the workload and the checker of keyed calls and messages in the chaos suite
//   - writes: each kind of write, for the tests of conditions that last
//   - hooks: wrong clocks, power cuts and read errors for real nodes
//   - damage: finds and damages the places in a real data directory
//   - badvalue: damages single values, for the tests of each interface
//   - leaks: checks for leaked goroutines, descriptors and objects
//   - overlay: builds with edited sources, for mutants
//   - markdown: reads the tables and code blocks of the manual
//   - reachable: a command that lists the internal types in the public API, for .ci/api
//   - ports, certs, zone: reserved ports, TLS certificates, a DNS server
//   - parts: selects slow tests, tests that need more than Go, and CI's samples and rotating parts
package support
