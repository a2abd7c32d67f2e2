package status

// Capacity reports how much of its room for data a node uses, and whether the cluster admits more.
type Capacity struct {
	// Stored is the size of this node's records in bytes: see paxos.StoredBytes.
	Stored int64
	// Quota compares Stored with the limit stored. Disk and Memory compare what the data takes of
	// those resources with what it can take.
	Quota, Disk, Memory Usage
	// NearlyFull is set from 80 % of any limit, and Full if this node has no room for more data.
	// Both are set on a spare that has no room for the data of the members.
	NearlyFull, Full bool
	// Cause names the resource that is closest to its limit: "stored", "disk" or "memory". It is
	// empty unless NearlyFull is set.
	Cause string
	// Refusing reports that writes that grow the data fail with ErrFull on this node.
	Refusing bool
	// FullMembers are the names of the members that are full. A minority causes no refusals while
	// the other members are available.
	FullMembers []string
	// Refusals counts the writes that have failed with ErrFull on this node.
	Refusals uint64
}

// Usage is the use of a resource in bytes. A Limit of 0 means that there is none.
type Usage struct{ Used, Limit int64 }
