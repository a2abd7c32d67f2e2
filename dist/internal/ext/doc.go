// Package ext encodes and decodes the parts of Erlang's external term format that the distribution
// layer needs: atoms, pids, references, small integers and tuple headers. It skips all other terms,
// except exit reasons, which it formats with package term.
//
// Its parsers neither recurse nor allocate by a length from the network, so malicious input causes
// only an error.
package ext
