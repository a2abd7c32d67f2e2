// Package nodes tests the store on real nodes: operating system processes that are killed, paused,
// restarted, partitioned and flooded, and whose disks and names fail.
package nodes
