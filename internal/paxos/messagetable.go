package paxos

// This file is the table of messages, with one row for each type. The row is the method that makes
// its type a Body, so a message without a row does not compile, and neither does a row that omits a
// column. "Messages" in docs/internals/protocol.md repeats the table, with the purpose of each
// type, and "Changing a message" in CONTRIBUTING.md has the other steps for a new one.

// Spec is a row of the table: how the messages of one type travel. It has at most four fields,
// because the compiler would copy a struct with more through memory, for every message.
type Spec struct {
	endpoints
	form form
	// Capability is what a node needs to decode the type, or "" if every release can. The fields of
	// a message may need a newer one, so use Requires before sending it.
	Capability Capability
	// Relayable reports whether the type may pass through a relay, unless Envelope.Direct is set.
	Relayable bool
}

// endpoints has the component that sends a type, and the one that handles it.
type endpoints struct{ Sender, Receiver Component }

// SpecOf returns the row of a message's type. It costs one method call.
func SpecOf(b Body) Spec { return b.spec() }

// IsAboutOneKey reports whether the message is for the acceptor's record of one key, which KeyOf
// returns.
func (s Spec) IsAboutOneKey() bool { return s.form == oneKey }

// IsResponse reports whether the message is sent only in response to one from its receiver.
func (s Spec) IsResponse() bool { return s.form == response }

// Component is a part of a node that sends or receives messages, or a set of such parts.
type Component uint8

const (
	// Proposer runs the rounds and reads of operations, and grants permits.
	Proposer Component = 1 << iota
	// Acceptor stores the promises and votes for keys.
	Acceptor
	// Member runs the membership protocol and copies records, on a spare too.
	Member
	// Observer serves watches, holders and lock waiters.
	Observer
	// Repairer is the part of machine.Node that exchanges intact copies of damaged values.
	Repairer
	// Driver sends the requests of listings and inspections from outside the state machine. If a
	// reply has a second receiver, its field ForCaller selects the driver.
	Driver
)

// Includes reports whether the set c has the component other.
func (c Component) Includes(other Component) bool { return c&other != 0 }

// form has the distinctions that the dispatch within a receiver needs.
type form uint8

const (
	// plain is any message that has neither of the other forms.
	plain form = iota
	// oneKey is explained at Spec.IsAboutOneKey.
	oneKey
	// response is explained at Spec.IsResponse.
	response
)

// noCap is the capability of the types that every release decodes. A new type cannot have it.
const noCap Capability = ""

// The values of Spec.Relayable.
const (
	// relayed is for a message that is valid whichever route it took. Rounds, queries, permits,
	// Chosen and Collect name their ballot or round, their sender and their receiver, and votes are
	// counted by voter. An inventory is only a hint.
	relayed = true
	// direct is for a message that depends on a connection or describes one, and for a request
	// or reply that a relay would drop if it lacked the capability.
	direct = false
)

// row returns a row of the table below. Its parameters are the columns.
func row(sender, receiver Component, f form, c Capability, relayable bool) Spec {
	return Spec{endpoints{sender, receiver}, f, c, relayable}
}

// Rounds and reads of one key.

func (Prepare) spec() Spec   { return row(Proposer, Acceptor, oneKey, noCap, relayed) }
func (Promise) spec() Spec   { return row(Acceptor, Proposer, response, noCap, relayed) }
func (Accept) spec() Spec    { return row(Proposer, Acceptor, oneKey, noCap, relayed) }
func (Accepted) spec() Spec  { return row(Acceptor, Proposer, response, noCap, relayed) }
func (Nack) spec() Spec      { return row(Acceptor, Proposer|Observer, response, noCap, relayed) }
func (Chosen) spec() Spec    { return row(Proposer, Acceptor, oneKey, noCap, relayed) }
func (Commit) spec() Spec    { return row(Proposer, Acceptor, oneKey, CapProvisional, relayed) }
func (Inspect) spec() Spec   { return row(Proposer, Acceptor, oneKey, noCap, relayed) }
func (Inspected) spec() Spec { return row(Acceptor, Proposer, response, noCap, relayed) }
func (Query) spec() Spec     { return row(Proposer|Driver, Acceptor, oneKey, noCap, relayed) }
func (Answer) spec() Spec    { return row(Acceptor, Proposer|Driver, response, noCap, relayed) }
func (Collect) spec() Spec   { return row(Proposer, Acceptor, oneKey, noCap, relayed) }

// Permits for a contended key.

func (PermitRequest) spec() Spec { return row(Proposer, Proposer, plain, noCap, relayed) }
func (PermitGrant) spec() Spec   { return row(Proposer, Proposer, response, noCap, relayed) }
func (PermitDone) spec() Spec    { return row(Proposer, Proposer, plain, noCap, relayed) }

// Confirmations of holders. Their requests are sent with Envelope.Direct.

func (Confirm) spec() Spec        { return row(Observer, Observer, plain, CapConfirm, relayed) }
func (Confirmed) spec() Spec      { return row(Observer, Observer, response, CapConfirm, relayed) }
func (Heartbeat) spec() Spec      { return row(Observer, Acceptor, plain, noCap, relayed) }
func (HeartbeatReply) spec() Spec { return row(Acceptor, Observer, response, noCap, relayed) }

// The lock queue. Its messages are sent with Envelope.Direct.

func (Waiting) spec() Spec   { return row(Observer, Observer, plain, CapLocks, relayed) }
func (Proceed) spec() Spec   { return row(Observer, Observer, response, CapLocks, relayed) }
func (Contended) spec() Spec { return row(Observer, Observer, response, CapLocks, relayed) }

// Reads of many keys. Those that need a capability are direct, because a relay may lack it.

func (Survey) spec() Spec           { return row(Proposer, Acceptor, plain, CapSurvey, direct) }
func (Surveyed) spec() Spec         { return row(Acceptor, Proposer, response, CapSurvey, direct) }
func (InventoryRequest) spec() Spec { return row(Observer|Driver, Acceptor, plain, noCap, relayed) }
func (PrefixRequest) spec() Spec    { return row(Observer|Driver, Acceptor, plain, CapPrefix, direct) }
func (Inventory) spec() Spec        { return row(Acceptor, Observer|Driver, response, noCap, relayed) }
func (RangeRequest) spec() Spec     { return row(Driver, Acceptor, plain, CapPrefix, direct) }
func (Range) spec() Spec            { return row(Acceptor, Driver, response, CapPrefix, direct) }
func (CountRequest) spec() Spec     { return row(Driver, Acceptor, plain, CapCount, direct) }
func (Counted) spec() Spec          { return row(Acceptor, Driver, response, CapCount, direct) }

// The state of peers. Hello and Links describe the connection that carries them.

func (Hello) spec() Spec    { return row(Member, Member, plain, noCap, direct) }
func (Links) spec() Spec    { return row(Member, Member, plain, noCap, direct) }
func (Holdings) spec() Spec { return row(Member, Member, plain, CapRepair, direct) }
func (Progress) spec() Spec { return row(Member, Member, plain, CapMarks, direct) }
func (Marks) spec() Spec    { return row(Member, Member, plain, CapMarks, direct) }
func (Space) spec() Spec    { return row(Member, Member, plain, CapSpace, relayed) }
func (Forecast) spec() Spec { return row(Member, Member, plain, CapVacate, relayed) }

// Changes of the configuration. Membership follows direct connections, but a chosen configuration
// is valid from any source.

func (ConfigPrepare) spec() Spec  { return row(Member, Member, plain, noCap, direct) }
func (ConfigPromise) spec() Spec  { return row(Member, Member, response, noCap, direct) }
func (ConfigAccept) spec() Spec   { return row(Member, Member, plain, noCap, direct) }
func (ConfigAccepted) spec() Spec { return row(Member, Member, response, noCap, direct) }
func (ConfigNack) spec() Spec     { return row(Member, Member, response, noCap, direct) }
func (ConfigChosen) spec() Spec   { return row(Member, Member, plain, noCap, relayed) }
func (ConfigRequest) spec() Spec  { return row(Member, Member, plain, noCap, relayed) }
func (Leave) spec() Spec          { return row(Member, Member, plain, CapLeave, direct) }
func (LeaveReply) spec() Spec     { return row(Member, Member, response, CapLeave, direct) }
func (VacancyRequest) spec() Spec { return row(Member, Member, plain, CapVacate, direct) }
func (Dispensable) spec() Spec    { return row(Member, Member, response, CapVacate, direct) }

// Passes and full merges.

func (SummaryRequest) spec() Spec    { return row(Member, Member, plain, CapRepair, direct) }
func (Summary) spec() Spec           { return row(Member, Member, response, CapRepair, direct) }
func (DifferenceRequest) spec() Spec { return row(Member, Member, plain, CapRepair, direct) }
func (Difference) spec() Spec        { return row(Member, Member, response, CapRepair, direct) }
func (Fetch) spec() Spec             { return row(Member, Member, plain, CapRepair, direct) }
func (Fetched) spec() Spec           { return row(Member, Member, response, CapRepair, direct) }
func (MergeRequest) spec() Spec      { return row(Member, Member, plain, noCap, direct) }
func (MergeState) spec() Spec        { return row(Member, Member, response, noCap, direct) }

// Damaged values.

func (ValueRequest) spec() Spec  { return row(Repairer, Repairer, plain, CapDamage, relayed) }
func (ValueReply) spec() Spec    { return row(Repairer, Repairer, response, CapDamage, relayed) }
func (IntactRequest) spec() Spec { return row(Member, Member, plain, CapDamage, direct) }
func (Intact) spec() Spec        { return row(Member, Member, response, CapDamage, direct) }
