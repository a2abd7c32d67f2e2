package paxos

// Client identifies a holder, a waiter or a subscriber to the driver, which chooses the value. The
// core only stores it and returns it in notices.
type Client any

// Notice reports to a client that it can continue.
type Notice struct {
	Kind   NoticeKind
	Client Client
}

// NoticeKind is the kind of a Notice.
type NoticeKind uint8

// The kinds of notices.
const (
	// HolderConfirmed means that a holder may start to rely on its entry. It is output at most
	// once, and never after the holder's LossNotice.
	HolderConfirmed NoticeKind = iota + 1
	// TurnStarted means that a lock waiter should put its key.
	TurnStarted
	// EventsReady means that a subscriber may have events. It is not repeated until the subscriber
	// has taken some.
	EventsReady
)

// LossNotice notifies a holder, at most once, that this node can no longer confirm that its entry
// is live.
type LossNotice struct {
	Client Client
	// Erased reports that the entry was erased, or that its deadline has passed on the clocks of a
	// quorum. Otherwise too few members confirm its ties, and it may be erased at any time.
	Erased bool
}
