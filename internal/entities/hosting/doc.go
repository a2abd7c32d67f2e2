// Package hosting runs entities and singletons on an ergo node, by the rules of
// docs/internals/entities.md. Packages entity and sup are its API.
//
//	front         the supervised process, with the requests of nodes without a client
//	Host          one kind on one node: its key, the drain, and the routing of requests
//	registry      the Hosts of a node, which route until the last one has drained
//	router        the process in the host key, which exchanges requests with other hosts
//	mandate       the time for which a Host holds its key, with its moves and its use of the index
//	hostedEntity  one entity in a mandate, which carries out the actions of a lifecycle.Machine
//	Instance      one run of an entity, with its process or worker, and its fenced.Record
//
// Package messages finds the due messages of a mandate, which then pass through the hosted entities
// like calls.
//
// A singleton is a Host without a router, whose mandate has one hosted entity and ends with it.
//
// One mutex per Host protects all of this. Its holder never waits for the store, the network or an
// actor: actions run in goroutines and report their results as events, and replies are sent after
// the mutex is released.
package hosting
