// Package bench measures the cost of idle nodes, the traffic within large clusters, the startup
// time with a million persistent keys, and what a scrub costs the clients:
//
//	make idle million bench-scrub
//
// "Other measurements" in docs/internals/benchmarks.md has the commands of its further benchmarks.
// bench/peers compares puts, gets and bulk operations with other stores.
package bench
