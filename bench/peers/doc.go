// Command peers compares PaxosKV with hashicorp/raft, etcd and a baseline (the store "floor"): the cost of the same
// messages in Go and the kernel, without any protocol. It writes docs/performance.md.
//
// Each store runs as three or five processes on this machine, with the clients inside them, as in a program that
// embeds the store. Scenarios with latency or partitions put each node in a network namespace, which requires root.
// The stores run one at a time, interleaved in rounds, so that changes in the machine's speed affect all of them.
// The results are medians over the rounds.
//
//	make bench         # 22 minutes
//	make bench-quick   # 3 minutes
//
//	go run . -rounds 1 -stores floor,PaxosKV   # in this directory: only these
//	go run . -rounds 1 -only 'tied|^20000 '    # only these rows
//	go run . -rounds 1 -only '^50ms|^cut'      # latency, node loss and partitions; as root
//
// Failed scenarios are omitted and listed on the page. An interrupted run resumes when it is restarted. If the
// program has changed in between, pass its results file with -results FILE.
//
// To add a store, implement node and add it to contenders. This is a separate module, so that PaxosKV does not
// depend on the other stores. It requires Linux, and Erlang for one row.
package main
