package codec_test

import (
	"reflect"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/messagetypes"
)

// untagged has one message of each type that uses the tag of another type.
var untagged = []paxos.Body{paxos.Heartbeat{}, paxos.HeartbeatReply{}, paxos.Links{}}

// bodies has one message of each other type.
var bodies = slices.DeleteFunc(messagetypes.All(), func(b paxos.Body) bool {
	return slices.ContainsFunc(untagged, func(u paxos.Body) bool { return reflect.TypeOf(u) == reflect.TypeOf(b) })
})
