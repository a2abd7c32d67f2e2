// Package agent is the program of a node under test: an ergo node with package dist and the store
// application, which a test controls through the store's Go API. Concurrent requests arrive by
// net/rpc on the standard streams. Terms are sent encoded, and errors as the names of the sentinel
// errors that they wrap.
//
// The process exits as soon as its standard input is closed.
package agent
