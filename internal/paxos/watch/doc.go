// Package watch generates the watch events of one node. The parameter now is the elapsed time of
// package observer.
//
// A feed receives the chosen entries that its node learns, and reports them to its subscribers. A
// node does not learn every entry: messages are lost, and a spare receives none. So a feed also
// polls the inventories of a quorum of members: a listing of the watched keys once, then changes.
// An idle poll costs one small request and its reply. An inventory is only a hint: if it shows a
// newer rev than was reported, the feed refreshes the key with a get, which returns only chosen
// entries.
//
// A feed keeps no long value: see values.go and deferred.go.
//
// Each subscriber has these guarantees:
//
//  1. It receives only entries that are known to be chosen. The revs of a key only increase, even
//     if messages are delayed or duplicated.
//  2. Once messages are delivered again, it receives the latest state of every key.
//  3. The events before Current are at least as new as the moment at which it subscribed, or
//     received Missed or Behind. They include no entry of a bucket that was emptied before.
//  4. It receives Missed if an entry was skipped. If the next entry names its predecessor, Missed
//     precedes that entry. Otherwise Missed follows once a quorum has reported what it had accepted
//     by then. A slow subscriber also receives Missed, because its queue is bounded.
//  5. If it needs the value of a lost entry, it receives Damaged for that key, after the events of
//     the other keys and before Current. The other guarantees then end for that key: see lost.go.
package watch
