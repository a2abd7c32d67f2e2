package apptest

import (
	"reflect"

	"github.com/ergo-services/ergo/node"
	ergodist "github.com/ergo-services/ergo/proto/dist"
)

// ErgoHandshake returns a handshake for ergo.StartNode. ergo draws its one challenge at random, and
// a node of package dist cannot dial the one in 256 that have its mark. marked selects whether the
// challenge has it.
func ErgoHandshake(version node.HandshakeVersion, marked bool) node.HandshakeInterface {
	for {
		h := ergodist.CreateHandshake(ergodist.HandshakeOptions{Version: version})
		n := reflect.ValueOf(h).Elem().FieldByName("challenge").Uint()
		if (byte(n^n>>8^n>>16^n>>24) == 'G') == marked {
			return h
		}
	}
}

// KeepOrder makes a node of ergo.StartNode handle the messages of a connection in order. By default
// ergo decodes them concurrently, so one from an Erlang node can read a stale entry of the
// connection's atom cache, and is then lost or altered.
func KeepOrder(o *node.Options) {
	proto := node.DefaultProtoOptions()
	proto.NumHandlers = 1
	o.Proto = ergodist.CreateProto(proto)
}
