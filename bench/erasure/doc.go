// Package erasure measures erasure latency: the time from a process exit, a node stop or a deadline
// until the tied keys are erased. It runs three nodes in separate processes, and stops the clock
// when a watch on another node reports the erasure:
//
//	go test -run '^$' -bench . -benchtime 5x ./bench/erasure
//
// With PAXOSKV_REQUIRE=netns it also measures, in network namespaces, a node that stops responding,
// and the time until the holder is notified. docs/performance.md has the results.
package erasure
