// Command peers compares PaxosKV with hashicorp/raft, etcd and a baseline: the cost of the same
// messages in Go and the kernel, without any protocol. It compares entities with Proto.Actor's
// cluster. It writes docs/internals/benchmarks.md, the charts, and the marked parts of
// docs/performance.md and README.md.
//
// Each store runs as three or five processes on this machine, with the clients inside them, as in a
// program that embeds the store; only the clients over HTTP run outside.
// Scenarios with latency or partitions put each node in a network namespace, which requires root.
// The stores run one at a time, interleaved in rounds, so that changes in the machine's speed
// affect all of them. The results are medians over the rounds. Some long scenarios run only once,
// after the last round.
//
//	make bench            # everything
//	make bench-entities   # only the entities; keeps the other results on the pages
//	make bench-typed      # likewise, only the typed entities beside Proto.Actor
//	make bench-http       # likewise, only the requests over HTTP
//	make bench-storage    # likewise, only the values on disk
//	make capacity MB=200  # verifies idle entities under a memory limit; writes no page
//	make bench-quick      # one short round of the loopback scenarios
//
//	go run . -rounds 1 -stores baseline,PaxosKV   # in this directory: only these
//	go run . -rounds 1 -only 'tied|^20000 '       # only these rows
//	go run . -stores PaxosKV -only ^Erlang -docs ../../docs -parts Erlang   # rewrites one section
//	go run . -rounds 1 -only '^50ms|^fault'       # latency, node loss and partitions; as root
//	go run . -only ^members -large-mb 50 -mbit 100   # membership changes with data; as root
//
// Failed scenarios are omitted and listed on the page. An interrupted run resumes when it is
// restarted. If the program has changed in between, pass its results file with -results FILE.
// Adding -only '^$' writes the pages from that file without measuring.
//
// To add a store, implement node and add it to contenders. This is a separate module, so that
// PaxosKV does not depend on the other stores. It requires Linux, and Erlang and Elixir for the
// rows of their clients.
package main
