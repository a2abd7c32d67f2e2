// Package local runs several nodes on one machine, each in its own process. It implements "node
// local".
//
// No node outlives the launcher, however the launcher exits:
//
//   - On a clean exit, a signal, or a panic in the goroutine that runs the shell, Stop stops all
//     nodes, including paused ones.
//   - Each node reads from a pipe whose write end only the launcher has. When the launcher dies,
//     the node reads EOF and exits. This works on every platform.
//   - A paused node cannot read. On Linux, the kernel kills all nodes when the launcher dies. Other
//     systems continue the paused node because its process group is orphaned, and it then reads
//     EOF.
package local
