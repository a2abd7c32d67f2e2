package shake

import (
	"strings"
	"unicode/utf8"
)

// Distribution flags, named as in OTP's dist.hrl.
const (
	AtomCache          uint64 = 1 << 1
	ExtendedReferences uint64 = 1 << 2
	DistMonitor        uint64 = 1 << 3
	FunTags            uint64 = 1 << 4
	DistMonitorName    uint64 = 1 << 5
	HiddenAtomCache    uint64 = 1 << 6
	NewFunTags         uint64 = 1 << 7
	ExtendedPidsPorts  uint64 = 1 << 8
	ExportPtrTag       uint64 = 1 << 9
	BitBinaries        uint64 = 1 << 10
	NewFloats          uint64 = 1 << 11
	UnicodeIO          uint64 = 1 << 12
	SmallAtomTags      uint64 = 1 << 14
	UTF8Atoms          uint64 = 1 << 16
	MapTag             uint64 = 1 << 17
	BigCreation        uint64 = 1 << 18
	SendSender         uint64 = 1 << 19
	BigSeqtraceLabels  uint64 = 1 << 20
	ExitPayload        uint64 = 1 << 22
	Fragments          uint64 = 1 << 23
	Handshake23        uint64 = 1 << 24
	UnlinkID           uint64 = 1 << 25
	Mandatory25Digest  uint64 = 1 << 26
	Spawn              uint64 = 1 << 32
	V4NC               uint64 = 1 << 34
	Alias              uint64 = 1 << 35
	AltactSig          uint64 = 1 << 37
)

// Flags that OTP does not define. Erlang nodes ignore them.
const (
	// ExactSend announces that the node accepts control.Message.Exact, and messages without a
	// payload.
	ExactSend uint64 = 1 << 61
	// Compression is ergo's flag for a node that accepts frames compressed with gzip.
	Compression uint64 = 1 << 63
)

// mandatory25 is the set of flags that OTP 25 made mandatory.
const mandatory25 = ExtendedReferences | FunTags | NewFunTags | ExtendedPidsPorts | ExportPtrTag |
	BitBinaries | NewFloats | UTF8Atoms | MapTag | BigCreation | Handshake23

// Mandatory is the set of flags that a peer must announce. OTP 26 to 28 require it, and OTP 25
// announces it too.
const Mandatory = mandatory25 | V4NC | UnlinkID

// Announced is the base of the flags that this node announces; its options add Spawn, Compression
// and ExactSend. It omits PUBLISHED (the node is hidden, so global and rpc ignore it) and
// DIST_HDR_ATOM_CACHE (which saves bytes but needs state). With FRAGMENTS, every frame has a
// distribution header.
const Announced = Mandatory | Mandatory25Digest | DistMonitor | DistMonitorName | Alias |
	SendSender | ExitPayload | SmallAtomTags | BigSeqtraceLabels | UnicodeIO | AltactSig | Fragments

// Ergo is a set of flags that ergo's own network stack announces whatever its options. It includes
// two obsolete flags that no supported OTP version announces.
const Ergo = mandatory25&^BigCreation | AtomCache | HiddenAtomCache | DistMonitor | DistMonitorName

// IsErgo reports whether the node runs ergo's own network stack. Such a node decodes all terms of
// the mandatory flags, even those that it does not announce, and lacks only UnlinkID.
func (n Name) IsErgo() bool { return n.Flags&(Ergo|UnlinkID) == Ergo && n.Nonce == Nonce{} }

// Missing returns the mandatory flags that a peer did not announce. Mandatory25Digest implies all
// of mandatory25.
func Missing(flags uint64) uint64 {
	if flags&Mandatory25Digest != 0 {
		flags |= mandatory25
	}
	return Mandatory &^ flags
}

// ValidName reports whether a node name has the form alive@host and fits in an atom.
func ValidName(name string) bool {
	alive, host, found := strings.Cut(name, "@")
	return found && alive != "" && host != "" && !strings.ContainsAny(host, "@") &&
		utf8.RuneCountInString(name) <= 255 && !strings.ContainsFunc(name, func(c rune) bool { return c <= ' ' || c == 0x7f })
}

// Situation is B's state for peer A when A starts a handshake.
type Situation struct {
	Own, Peer string
	Up        bool // the peer is connected
	Dialing   bool // this node is also dialing the peer, and has sent its name
	Starts    bool // the peer sent a Start
	Ergo      bool // the peer runs ergo's own network stack, which aborts the handshake on any status but OK
}

// Answer returns the status that B sends to A. In a simultaneous connect, both sides keep the
// attempt of the node with the greater name.
//
// An existing connection to A may be left over from a partition or from an earlier incarnation, or
// may belong to another running node with the same name. AliveAsked notifies A that B probes the
// existing connection before replacing it.
func (s Situation) Answer() Status {
	switch {
	case s.Ergo:
		return OK
	case s.Up && s.Starts:
		return AliveAsked
	case s.Up:
		return Alive
	case s.Dialing && s.Own > s.Peer:
		return NOK
	case s.Dialing:
		return OKSimultaneous
	}
	return OK
}

// Yields reports whether a completed handshake replaces the existing connection. answer is the
// status that this side sent in the new handshake (empty if it dialed). dialed and existingDialed
// report whether this side dialed the new and the existing connection.
//
// After "alive", the peer has confirmed that its end of the old connection is closed, so the new
// one wins. Otherwise the existing connection came up during the handshake: this is a simultaneous
// connect, and both sides keep the connection that the greater name dialed.
func (s Situation) Yields(answer Status, dialed, existingDialed bool) bool {
	if answer == Alive || answer == AliveAsked || dialed == existingDialed {
		return true
	}
	return dialed == (s.Own > s.Peer)
}

// Start is a Go node's start time and listen port, used to resolve duplicate node names. It is zero
// for other nodes.
type Start struct {
	Time uint64 // Unix microseconds, by the node's own clock
	Port uint16
}

// Precedes reports whether n keeps its name against another running node with the same name. The
// node that started first wins, because it is already in service. The compared values are constant
// for an incarnation, so every node decides alike. Nodes that send no Start (Erlang nodes and older
// Go nodes) win, because they do not understand the rejection and would redial every second.
func (n Name) Precedes(other Name) bool {
	if n.Time != other.Time {
		return n.Time < other.Time
	}
	return n.Creation < other.Creation
}
