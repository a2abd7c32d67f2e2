// Package bench measures the cost of idle nodes, the traffic within large clusters, and the startup
// time with a million persistent keys:
//
//	make idle
//
// bench/peers compares puts, gets and bulk operations with other stores.
package bench
