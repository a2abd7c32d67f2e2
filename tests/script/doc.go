// Package script runs golden scenarios: short scripts that drive a few nodes of the real core,
// message by message, with the expected outcome below each command. They serve as both tests and
// documentation.
//
// A script has one command per line. Lines that begin with # are comments. Lines that begin with
// four spaces are outcomes; go test ./tests/script -rewrite writes them. The
// commands:
//
//	with FEATURE...             give later nodes capabilities, disks or both
//	nodes SIZE NAME...          start the nodes of a new cluster, replacing all others
//	start NAME, stop NAME       start or stop a node
//	restart NAME                restart a node without its state
//	put NODE KEY VALUE [on P]   begin a put; P is pid:NAME@NODE, node:NODE, key:KEY or time:MS
//	get NODE KEY                begin a get
//	release NODE KEY            release the entry that the node last put or found
//	delete NODE KEY             delete that entry, if it is still the key's latest
//	deliver [FROM [TO [KIND]]]  deliver the pending messages that match; * matches any
//	twice   [FROM [TO [KIND]]]  deliver them, and keep copies pending
//	drop    [FROM [TO [KIND]]]  drop them
//	lose     FROM [TO [KIND]]   drop them from now on
//	heal                        stop dropping messages
//	settle                      deliver until no message is pending
//	cut A B..., join A B...     close or restore connections; both nodes notice
//	gone NODE PID               notify a node that a process exited
//	run MS                      let time pass: ticks, timers and all messages
//	follow MS [KIND...]         the same, and show what is sent
//	clock MS [NODE...]          set clocks forward or back: those of some nodes, or all
//	clocks NODE                 have a node read the clocks of the others
//	sweep NODE                  have a node check all ties of its entries
//	collect NODE                have a node collect the tombstones that it still stores
//	memory NODE BYTES           limit the memory of a node's data
//	damage NODE KEY             make a value on the disk of a node unreadable
//	resize NODE SIZE            request a size; resize NODE stop cancels the request
//	log NODE                    show all notes of a node from now on
//	refuses NODE NAME...        set the running peers that reject a node
//	show KEY                    each node's record for a key
//	cluster                     the members, as each node sees them
//	watches                     the processes that each node monitors
//	pending                     the pending messages
//
// A node's first incarnation is written as its name, and each later one with one more prime:
// c, c', c”. Messages of a node to itself are not shown. A ballot is COUNTER.NODE. L1.a is
// the live entry that ballot 1.a made, T2.b a tombstone, and L1.a@3.b is that entry accepted
// at ballot 3.b. L1.a[stub] has its value on the disk, and L1.a[lost] nowhere. (c) is the
// placeholder in the vacated seat of c.
//
// By default the nodes are in memory and exchange no capabilities, so they use no extension of the
// protocol. A node with a disk has no cache, and stores each value above four bytes as a stub.
package script
