package ergoext

import (
	"hash/maphash"
	"reflect"
	"sync"

	"github.com/ergo-services/ergo/node"
)

// Connections reads the connection table of a node that runs ergo's own network stack.
//
// ergo's API has only the names of the connected nodes. Ties need their creations too, and a sender
// must know that a send queue is filling up, because ergo blocks a sender on a full queue
// permanently if the connection then closes. Connections therefore reads ergo's unexported fields
// by reflection, under ergo's own locks. It changes nothing.
type Connections struct {
	mu    *sync.RWMutex
	table reflect.Value
}

// ConnectionsOf returns the connection table of n. It returns false if this version of ergo has
// other fields.
func ConnectionsOf(n node.Node) (Connections, bool) {
	network := field(reflect.ValueOf(n), "coreInternal", "networkInternal")
	c := Connections{mutex(network, "connectionsMutex"), field(network, "connections")}
	return c, c.mu != nil && c.table.Kind() == reflect.Map
}

// Identify returns the creation of a connected node, and a number that distinguishes the connection
// from the previous one. Both are 0 if the node is disconnected. The creation is also 0 on a
// connection of a custom node.ProtoInterface.
func (c Connections) Identify(name string) (creation uint32, serial uint64) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	entry := c.table.MapIndex(reflect.ValueOf(name))
	connection := dereference(field(entry, "connection"))
	if !connection.CanAddr() {
		return 0, 0
	}
	serial, peer := uint64(connection.UnsafeAddr()), field(connection, "creation")
	if session := field(entry, "proxySessionID"); session.Kind() == reflect.String && session.Len() > 0 {
		serial, peer = maphash.String(sessionSeed, session.String())|1, proxiedCreation(connection, name)
		if !peer.IsValid() { // ergo lists the node before it can route to it
			return 0, 0
		}
	}
	if peer.CanUint() {
		creation = uint32(peer.Uint())
	}
	return creation, serial
}

var sessionSeed = maphash.MakeSeed()

// proxiedCreation returns the creation of a node that is connected through the proxy at the other
// end of connection.
func proxiedCreation(connection reflect.Value, name string) reflect.Value {
	mu, sessions := mutex(connection, "proxySessionsMutex"), field(connection, "proxySessionsByPeerName")
	if mu == nil || sessions.Kind() != reflect.Map {
		return reflect.Value{}
	}
	mu.RLock()
	defer mu.RUnlock()
	return field(sessions.MapIndex(reflect.ValueOf(name)), "session", "Creation")
}

// IsBacklogged reports whether the send queues of the connection to a node are more than a quarter
// full. ergo fills its queues in rotation, so the first one stands for all.
func (c Connections) IsBacklogged(name string) bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	senders := field(c.table.MapIndex(reflect.ValueOf(name)), "connection", "senders", "sender")
	if senders.Kind() != reflect.Slice || senders.Len() == 0 {
		return false
	}
	queue := field(senders.Index(0), "sendChannel")
	return queue.Kind() == reflect.Chan && queue.Len() > queue.Cap()/4
}

// field follows a path of struct fields. It returns the zero Value if one of them does not exist.
func field(v reflect.Value, path ...string) reflect.Value {
	for _, name := range path {
		if v = dereference(v); v.Kind() != reflect.Struct {
			return reflect.Value{}
		}
		v = v.FieldByName(name)
	}
	return v
}

func dereference(v reflect.Value) reflect.Value {
	for v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface {
		v = v.Elem()
	}
	return v
}

// mutex returns the sync.RWMutex in a field, or nil if there is none.
func mutex(v reflect.Value, name string) *sync.RWMutex {
	if f := field(v, name); f.CanAddr() && f.Type() == reflect.TypeFor[sync.RWMutex]() {
		return (*sync.RWMutex)(f.Addr().UnsafePointer())
	}
	return nil
}
