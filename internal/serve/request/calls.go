package request

import (
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// Call is a request as a client builds it: the inverse of Parse, ParseCluster and
// ParseSubscription. Keys and values may be encoded, and revs are results of RevTerm.
type Call struct {
	// Changes reports that the request changes the store, so that its outcome is unknown without a
	// reply.
	Changes bool
	// Options follow those that the sender passes to Term.
	Options []Option

	// service is the registered name of the server. If it is empty, the server is the one of a
	// bucket with this role.
	service string
	role    bucket.Role
	// head is the request without its list of options. If it takes none, plain is the whole request
	// instead.
	head  etf.Tuple
	plain etf.Term
	// untagged reports that a successful reply does not start with ok.
	untagged bool
}

// With returns c with more options.
func (c Call) With(options ...Option) Call {
	c.Options = slices.Concat(c.Options, options)
	return c
}

// Has reports whether c has an option with the name of one of the given options.
func (c Call) Has(options ...Option) bool {
	return slices.ContainsFunc(c.Options, func(o Option) bool { return o.Is(options...) })
}

// name returns the name of a request with options, or "".
func (c Call) name() etf.Atom {
	name, _ := at(c.head, 0).(etf.Atom)
	return name
}

// Capability returns what a node needs to serve the request, or "". A client whose request is
// rejected as a bad_request sends a CapabilitiesCall to learn whether the node is too old.
func (c Call) Capability() paxos.Capability {
	if s := signatureOf(c.name()); s != nil {
		return s.capability
	}
	return ""
}

// TakesBucket reports whether the request takes OptBucket, with which the servers of any bucket
// serve it.
func (c Call) TakesBucket() bool { return c.service == "" && c.plain == nil }

// Server returns the registered name of the server that serves the request for a bucket.
func (c Call) Server(bucketName string) string {
	if c.service != "" {
		return c.service
	}
	return bucket.ActorName(bucketName, c.role)
}

// Term returns the message to send. first are the options of this attempt, such as its timeout.
// They are omitted if the request takes no options.
func (c Call) Term(first ...Option) etf.Term {
	if c.plain != nil {
		return c.plain
	}
	list := etf.List{}
	for _, o := range slices.Concat(first, c.Options) {
		list = append(list, o.Term())
	}
	return append(slices.Clip(c.head), list)
}

func tagged(name etf.Atom, args ...etf.Term) etf.Tuple { return append(etf.Tuple{name}, args...) }

// query returns the request {name, args..., Opts} to a server of a bucket.
func query(role bucket.Role, name etf.Atom, args ...etf.Term) Call {
	return Call{role: role, head: tagged(name, args...)}
}

// change is query for a request that changes a key.
func change(name etf.Atom, args ...etf.Term) Call {
	return Call{Changes: true, role: bucket.Proposer, head: tagged(name, args...)}
}

// subscription returns the request {name, Pid, args...} to the learner of a bucket.
func subscription(name etf.Atom, pid etf.Pid, args ...etf.Term) Call {
	return Call{role: bucket.Learner, plain: append(tagged(name, pid), args...)}
}

// PlainCall returns a request without options to the server with a registered name.
func PlainCall(server string, message etf.Term) Call { return Call{service: server, plain: message} }

func toCluster(name etf.Atom, arg etf.Term) Call {
	return PlainCall(driver.ClusterName, tagged(name, arg))
}

func clusterState(name etf.Atom) Call {
	return Call{service: driver.ClusterName, plain: name, untagged: true}
}

// The requests about one entry. EntryOf reads the replies that have one.

func PutCall(key, value any) Call                 { return change("put", key, value) }
func GetCall(key any) Call                        { return query(bucket.Learner, "get", key) }
func PIDCall(key any) Call                        { return query(bucket.Learner, "pid", key) }
func NodeCall(key any) Call                       { return query(bucket.Learner, "node", key) }
func SwapCall(key any, rev etf.Term, to any) Call { return change("swap", key, rev, to) }
func SetCall(key, value any) Call                 { return change("set", key, value) }
func DeleteCall(key any, rev etf.Term) Call       { return change("delete", key, rev) }
func DeleteKeyCall(key any) Call                  { return change("delete_key", key) }
func ReleaseCall(key any, rev etf.Term) Call      { return change("release", key, rev) }
func TimeLeftCall(key any, rev etf.Term) Call     { return query(bucket.Learner, "time_left", key, rev) }
func InfoCall(key any) Call                       { return query(bucket.Acceptor, "info", key) }

// RenewCall returns the request that moves a deadline to a result of OptUntil or OptTTL.
func RenewCall(key any, rev etf.Term, deadline Option) Call {
	if deadline.IsTTL() {
		return change("renew", key, rev, deadline.Term())
	}
	return change("renew", key, rev, deadline.Args[0])
}

// The requests about locks and names. RevOf reads the replies that have a rev. The rev of an unlock
// may be AnyRev.

func LockCall(key any) Call                   { return change("lock", key) }
func TryLockCall(key any) Call                { return change("try_lock", key) }
func UnlockCall(key any, rev etf.Term) Call   { return change("unlock", key, rev) }
func RegisterCall(name any, pid etf.Pid) Call { return change("register", name, pid) }
func UnregisterCall(name any) Call            { return change("unregister", name) }

// AnyRev selects the lock or the waiting request of a process, whatever its rev.
const AnyRev = etf.Atom("any")

// The requests about a whole bucket, or the store.

func KeysCall() Call                    { return query(bucket.Acceptor, "keys") }
func DeletePrefixCall(prefix any) Call  { return change("delete_prefix", prefix) }
func EmptyCall() Call                   { return change("empty") }
func GenerationCall() Call              { return query(bucket.Proposer, "generation") }
func BallotClockCall() Call             { return query(bucket.Proposer, "ballot_clock") }
func QuorumTimeCall() Call              { return query(bucket.Proposer, "quorum_time") }
func BucketsCall() Call                 { return query(bucket.Acceptor, "buckets") }
func DeclareEmptiableCall() Call        { return query(bucket.Acceptor, "declare_emptiable") }
func RaiseTokensCall(token uint64) Call { return query(bucket.Acceptor, "raise_tokens", token) }

// The requests that subscribe a process to one key, or without a key to all. ReadNotification reads
// its messages.

func WatchCall(pid etf.Pid, key ...etf.Term) Call      { return subscription("watch", pid, key...) }
func UnwatchCall(pid etf.Pid, key ...etf.Term) Call    { return subscription("unwatch", pid, key...) }
func LostCall(pid etf.Pid, key any, rev etf.Term) Call { return subscription("lost", pid, key, rev) }

// The same for the keys with a prefix.

func WatchPrefixCall(pid etf.Pid, prefix any) Call { return subscription("watch_prefix", pid, prefix) }
func UnwatchPrefixCall(pid etf.Pid, prefix any) Call {
	return subscription("unwatch_prefix", pid, prefix)
}

// The requests to the cluster service.

func ReportCall() Call                 { return clusterState("report") }
func QuorumCall() Call                 { return clusterState("quorum") }
func NodesAndSizeCall() Call           { return clusterState("nodes_and_cluster_size") }
func ClusterInfoCall() Call            { return PlainCall(driver.ClusterName, etf.Atom("cluster_info")) }
func CapabilitiesCall() Call           { return PlainCall(driver.ClusterName, etf.Atom("capabilities")) }
func ScrubCall() Call                  { return PlainCall(driver.ClusterName, etf.Atom("scrub")) }
func SubscribeCall(pid etf.Pid) Call   { return toCluster("subscribe", pid) }
func UnsubscribeCall(pid etf.Pid) Call { return toCluster("unsubscribe", pid) }
func StartBucketCall(name string) Call { return toCluster("start_bucket", []byte(name)) }
func ConnectCall(node string) Call     { return toCluster("connect", etf.Atom(node)) }

// PlainResizeCall is ResizeCall without options, which nodes of release 0.1 reject.
func PlainResizeCall(size int) Call { return toCluster("resize_cluster", size) }

// ResizeCall returns the request that changes the number of members.
func ResizeCall(size int) Call {
	return Call{Changes: true, service: driver.ClusterName, head: tagged("resize_cluster", size)}
}

// DeleteEntityCall is {delete, Id}, or {delete, Id, Options} with each option as true, for the host
// of a kind of entities.
func DeleteEntityCall(kind etf.Atom, id string, options ...etf.Atom) Call {
	message := etf.Tuple{etf.Atom("delete"), []byte(id)}
	if len(options) > 0 {
		enabled := etf.Map{}
		for _, option := range options {
			enabled[option] = true
		}
		message = append(message, enabled)
	}
	return PlainCall(string(kind), message)
}

// RetryAlarmCall is {retry, Id}, for the host of a kind of entities.
func RetryAlarmCall(kind etf.Atom, id string) Call {
	return PlainCall(string(kind), tagged("retry", []byte(id)))
}

// RetryMessagesCall is {retry, Id, Positions}, for the host of a kind of entities.
func RetryMessagesCall(kind etf.Atom, id string, positions []byte) Call {
	return PlainCall(string(kind), tagged("retry", []byte(id), positions))
}
