// Package shake implements the messages and rules of the distribution handshake, version 6. It
// opens no sockets and uses no clock or randomness.
//
// When A dials B, they exchange these messages, each with a length prefix of 2 bytes over TCP or 4
// over TLS:
//
//	A: 'N' flags/8 creation/4 nlen/2 name
//	B: 's' status
//	A: 's' "true" or "false", only after the status "alive"
//	B: 'N' flags/8 challenge/4 creation/4 nlen/2 name
//	A: 'r' challenge/4 digest/16
//	B: 'a' digest/16
//
// ergo's own network stack opens with the message of version 5 by default, and sends the rest after
// B's challenge:
//
//	A: 'n' version/2 flags/4 name
//	A: 'c' high flags/4 creation/4
//
// Go nodes (those that run package dist) append a nonce (see Prove) and a Start to the name. If B
// is connected to another running node with A's name, B can reject A by appending that node's
// address to its digest.
package shake
