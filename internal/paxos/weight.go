package paxos

// A weight approximates a size in bytes on the wire and, within a factor of two or three, in
// memory.
const (
	MinWeight  = 64
	tieWeight  = 48
	revWeight  = 32
	pathWeight = 16
)

// Weight returns the approximate size of a message in bytes. Queues are limited by it.
func Weight(b Body) int {
	key, _ := KeyOf(b)
	w := MinWeight + len(key)
	switch b := b.(type) {
	case Prepare:
		w += b.Entry.Weight()
	case Accept:
		w += b.Entry.Weight()
	case Promise:
		w += b.Vote.Entry.Weight() + b.Vote.Provisional.Proposed().Weight()
	case Answer:
		w += b.Vote.Entry.Weight() + b.Vote.Provisional.Proposed().Weight()
	case ValueReply:
		w += len(b.Ref.Key) + len(b.Value)
	case Inspect:
		w += (&Entry{Ties: b.Ties}).Weight()
	case Heartbeat:
		w += (&Entry{Ties: b.Ties}).Weight()
	case Waiting:
		w += len(b.Prefix) + len(b.Key)
	case Proceed:
		w += len(b.Key)
	case Contended:
		w += len(b.Key)
	case MergeState:
		for i := range b.States {
			w += b.States[i].Weight()
		}
	case InventoryRequest:
		for _, key := range b.Only {
			w += MinWeight + len(key)
		}
	case PrefixRequest:
		w = Weight(b.Request)
		for _, path := range b.Paths {
			w += pathWeight + len(path)
		}
	case RangeRequest:
		w += len(b.Path) + len(b.After)
	case Range:
		w += keysWeight(b.Keys)
	case CountRequest:
		w += b.weight()
	case Counted:
		w += b.weight()
	case Survey:
		w += keysWeight(b.Keys) + len(b.Range.Prefix) + len(b.Range.Path) + len(b.Range.After)
	case Surveyed:
		w += keysWeight(b.Range.Keys)
		for i := range b.Votes {
			w += revWeight + b.Votes[i].Entry.Weight()
		}
	case Inventory:
		for i := range b.Held {
			w += MinWeight + len(b.Held[i].Key)
		}
	case Summary, DifferenceRequest, Difference, Fetch, Fetched:
		w += passWeight(b)
	}
	return w
}

// passWeight returns the weight of the lists in a message of a pass.
func passWeight(b Body) (w int) {
	switch b := b.(type) {
	case Summary:
		return MinWeight * len(b.Slots)
	case DifferenceRequest:
		for _, s := range b.Slots {
			w += pathWeight + len(s.From.Key) + len(s.Cells)
		}
	case Difference:
		for _, s := range b.Slots {
			w += MinWeight + len(s.Differing) + len(s.To)
			for i := range s.Listed {
				w += s.Listed[i].Weight()
			}
		}
	case Fetch:
		return keysWeight(b.Keys)
	case Fetched:
		for i := range b.Held {
			w += revWeight + b.Held[i].Entry.Weight()
		}
	}
	return w
}

// Weight returns the approximate size of the description in bytes.
func (l *Listed) Weight() int { return revWeight + len(l.Key) + l.Provisional.Proposed().Weight() }

func keysWeight(keys []Key) (w int) {
	for _, key := range keys {
		w += pathWeight + len(key)
	}
	return w
}

// Weight returns the approximate size of the entry in bytes; 0 for nil.
func (e *Entry) Weight() int {
	if e == nil {
		return 0
	}
	w := MinWeight + len(e.Value)
	for i := range e.Ties {
		w += tieWeight + len(e.Ties[i].Subject)
	}
	if e.Lineage != nil {
		w += MinWeight + revWeight*len(e.Lineage.Ancestors)
	}
	return w
}

// Weight returns the approximate size of the state in bytes.
func (s *SlotState) Weight() int {
	w := MinWeight
	for i := range s.Records {
		w += s.Records[i].Weight()
	}
	return w
}

// Weight returns the approximate size of the record in bytes.
func (r *KeyRecord) Weight() int {
	return MinWeight + len(r.Key) + r.Held.Entry.WholeWeight() + r.Provisional.Proposed().Weight()
}

// Weight returns the approximate size of the output in bytes. It includes the writes, because only
// the output references them.
func (o *Output) Weight() int {
	w := MinWeight * 8
	for i := range o.Writes {
		w += MinWeight*2 + o.Writes[i].Record.Weight()
	}
	return w
}
