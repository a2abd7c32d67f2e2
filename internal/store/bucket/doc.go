// Package bucket implements the requests on a bucket: put, get, swap, list, watch and empty. The Go
// API, the gen_servers and the HTTP server translate their requests into calls of this package.
// Locks and names are built on it, in package coord.
//
// Each concept has one internal form, which those interfaces convert: paxos.Tie for ties (decoded
// by TiedTo), watch.Event for a change of a key, and membership.Member for the cluster. Describe is
// the only place that assembles the members' state of a key. The driver calls this package only
// through driver.Listener and a call's driver.Scope.
package bucket
