package entities

import (
	"time"

	"github.com/paxoskv/paxoskv/entity"
)

// driver is a node with an application that uses entities. Messages and results are terms in Erlang
// syntax.
//
// Its default actor is a counter, which loads its count in init. It saves in terminate after a
// bump, if the reason is shutdown.
//
//	add            increments, saves, and returns the count
//	bump, get      return the count; bump increments it first, without a save
//	erase, token   return the results of those functions
//	{save, S}      saves S and returns ok, even after an error
//	load           returns the saved state
//	node           returns the node
//	stop           returns ok, and exits normally
//	crash          exits abnormally, without a reply
//	ignore         passes the point ignored, and never replies
//	{held, R}      passes the point held, and then handles R
//	{later, R}     returns R from another process, which first passes the point later
//	{sleep, Ms}    returns ok after that time
//	{each, Rs}     handles a list of requests in one callback, and returns the last result
//	{call, {Kind, Id, R}}, {cast, {Kind, Id, R}}
//	               sends R to an entity, and returns ok or failed
//	{step, Kind}   is add, and then casts itself to its own entity unless the switch enough is on
//	spin           casts itself to its own pid, and so never ends
//	{next, N}      is bump if that makes the count N, so the count shows the order of requests
//	{alarm, At}    saves the count with an alarm, in Unix ms or cancel; returns ok or old_hosts
//	alarm, now     return the time of the alarm or none, and that of the quorum
//
// Its alarm passes the point inAlarm, and is then handled like add.
//
// It returns any other request unchanged. The message huge stands for a binary of 65 MiB.
type driver interface {
	name() string
	// host starts a supervisor with a host of a kind, and standBy one with a singleton, whose id is
	// its name.
	host(kind string, o options)
	standBy(name string)
	// stop makes that supervisor stop, without waiting for it.
	stop(name string)
	hasStopped(name string) bool
	// hasLoggedLoss reports whether a drain of the kind has logged that it lost so many casts.
	hasLoggedLoss(kind string, casts int) bool
	// hasLogged reports whether a line of the log matches a regular expression.
	hasLogged(pattern string) bool
	// hosts returns the number of known hosts, and running that of the instances on this node.
	hosts(kind string) int
	running(kind string) int
	// list returns the ids that have state, in any order.
	list(kind string) []string

	// send starts a request. The function waits for its result, and also returns how often it was
	// made.
	send(r request) func() (result string, count int)

	// set operates the switch of an entity on this node. passes returns how often its instances
	// have reached a point.
	set(p point, id string, on bool)
	passes(p point, id string) int
	// firings returns the true times, in Unix ms, at which its alarm callbacks have begun, or the
	// runs of a ledger's action.
	firings(id string) []int64

	// partition separates the node from the store, and kill ends it as a crash would.
	partition() (heal func())
	kill()
}

// options are those of a host.
type options struct {
	idle, shutdown, deadline time.Duration
	remember, alarms         bool
	version                  uint64
	// actor replaces the counter, and may be repeatable. Only Go has batch.
	actor             actor
	repeatable, batch bool
	// routeOnly omits the actor.
	routeOnly bool
	// impatient gives an Erlang host the default lease instead of that of patientSilence.
	impatient bool
}

// point is a switch. The actor counts when it reaches one of the first seven, and waits there while
// the switch is on.
type point string

const (
	inInit      point = "init"
	inTerminate point = "terminate"
	terminated  point = "terminated" // after the save in terminate
	held        point = "held"
	later       point = "later"
	ignored     point = "ignored"
	inAlarm     point = "alarm"
	// alarmFails and alarmCrashes select the result of the alarm. With alarmRepeats it sets the
	// same time again, until the count is 3.
	alarmFails   point = "alarm_fails"
	alarmCrashes point = "alarm_crashes"
	alarmRepeats point = "alarm_repeats"
	// initFails and initIgnores select the result of init.
	initFails   point = "fail"
	initIgnores point = "ignore"
	// initSetsAlarm makes init set the alarm to initAlarmDelay from now.
	initSetsAlarm point = "init_alarm"
	// handlerFails makes an action of a ledger fail, and handlerMissing makes it unknown.
	handlerFails   point = "handler_fails"
	handlerMissing point = "handler_missing"
	// enough ends a repeated request.
	enough point = "enough"
)

// initAlarmDelay is long enough for an instance to stop as idle before its alarm.
const initAlarmDelay = 3 * time.Second

// operation is the way in which a request is sent.
type operation string

const (
	opCall   operation = "call"
	opCast   operation = "cast"
	opStart  operation = "start"
	opDelete operation = "delete"
	// opForceDelete is a delete with the option force.
	opForceDelete operation = "force_delete"
	// opOnce is a keyed call, whose message is that of an action.
	opOnce operation = "once"
	// opNotify is the notification of an entity's host. Its message has the positions of messages.
	opNotify operation = "notify"
	// opCause is a call whose error names its cause: as a term in Erlang, and as text in Go.
	opCause operation = "cause"
	// opStop and opFire are the operations for users' tests. A failed alarm is {error,failed}.
	opStop operation = "stop"
	opFire operation = "fire"
	// opPlainCall and opPlainCast send a gen_server request to the host on the node that id names.
	opPlainCall operation = "plain_call"
	opPlainCast operation = "plain_cast"
	// opSingleton and opSingletonCast send a request to the singleton that kind names. Each error
	// is {error,failed}.
	opSingleton     operation = "singleton"
	opSingletonCast operation = "singleton_cast"
)

// request is made up to limit times in a row, until its first error or the switch enough.
type request struct {
	op                operation
	kind, id, message string
	timeout           time.Duration
	limit             int
	// pause is the time between repetitions, which saves CPU time.
	pause time.Duration
	// key is that of opOnce, which generates one if it is zero.
	key entity.Key
}
