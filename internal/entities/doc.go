// Package entities groups what runs one actor per id: the hosts, with placement, saves, alarms,
// keyed calls and messages (hosting), the interface of typed handlers to their host (handlerenv),
// and the rule by which a save keeps stored fields that its type lacks (statemerge).
//
// The public API is package entity, and the keys of entities are in store/entitykey. These packages
// may import the groups store, node, paxos and base.
package entities
