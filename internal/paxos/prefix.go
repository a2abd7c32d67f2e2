package paxos

import "slices"

// Messages with which a node reads a part of a bucket. They require CapPrefix. See "Listings" in
// docs/internals/protocol.md.
type (
	// PrefixRequest is an InventoryRequest that allows the member to omit the keys that Paths does
	// not select. The reply is an Inventory with the same cursors, so the sender can pass Request
	// alone to a member without the capability.
	PrefixRequest struct {
		Request InventoryRequest
		Paths   Paths
	}
	// RangeRequest requests, in KeyOrder, up to Limit keys with Prefix whose paths begin with Path.
	// They follow the key After, unless that is empty. Round matches replies to requests.
	RangeRequest struct {
		Round  uint64
		Prefix Key
		Path   string
		After  Key
		Limit  int
	}
	// Range is the reply to RangeRequest. It is for the caller, as an Inventory with ForCaller is.
	Range struct {
		Round uint64
		// Indexed is false, and Keys is empty, while the member builds its index of the bucket.
		Indexed bool
		// Keys have a record on the member, but perhaps no live entry. More reports that others
		// follow.
		Keys []Key
		More bool
	}
)

// UniteRanges returns the keys in the indexed replies of a quorum, in the order of the bucket with
// this prefix. It ends with the shortest reply that has More, because that member may store the
// only record of a later key. more reports whether there is such a reply.
func UniteRanges(prefix Key, replies []Range) (keys []Key, more bool) {
	differs := func(r Range) bool { return r.More != replies[0].More || !slices.Equal(r.Keys, replies[0].Keys) }
	if len(replies) > 0 && !slices.ContainsFunc(replies[1:], differs) { // the usual case
		return replies[0].Keys, replies[0].More && len(replies[0].Keys) > 0
	}
	order := KeyOrder(prefix)
	for _, r := range replies {
		keys = append(keys, r.Keys...)
	}
	slices.SortFunc(keys, order)
	keys = slices.Compact(keys)
	for _, r := range replies {
		if r.More && len(r.Keys) > 0 {
			last, _ := slices.BinarySearchFunc(keys, r.Keys[len(r.Keys)-1], order)
			keys, more = keys[:min(last+1, len(keys))], true
		}
	}
	return keys, more
}
