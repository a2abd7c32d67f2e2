package request

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// signature describes the request {Name, Args..., Opts}.
type signature struct {
	name etf.Atom
	// args has the names of the arguments, as an error shows them.
	args []string
	// options has the names of the options that the request accepts.
	options []etf.Atom
	// parse builds the request from its arguments and the values of its options.
	parse func(*parsed) (Request, error)
	// mayWaitForever allows the option {timeout, infinity}.
	mayWaitForever bool
	// isAboutCommits reports that commitFailure reads an error reply.
	isAboutCommits bool
	// hasHolder makes the option pid the holder of a lock, instead of a tie.
	hasHolder bool
	// capability is what a node needs to serve the request. Every new request has one; compat.go
	// recognizes the nodes that lack one of the others.
	capability paxos.Capability
}

// The groups of options that several requests accept.
const (
	common  = " timeout bucket"
	tying   = " pid node key until ttl_ms mutable"
	fencing = " window earlier"
	reading = common + " no_quorum stale default rev marked since ties unstarted"
	locking = common + " no_quorum pid value held unless resume"
	// changing is for the requests whose reply is that of a Change.
	changing = common + " no_quorum why since"
)

// requests has the requests to the actors of a bucket, apart from subscriptions.
var requests = []signature{
	row("put", "Key Value", parsePut, common+tying+fencing+" no_quorum rev created since ties unstarted restore"),
	row("set", "Key Value", parseSet, changing+tying+" ties text"),
	row("swap", "Key Rev Value", parseSwap, changing+tying+fencing+" ties"),
	row("renew", "Key Rev UntilMs", parseRenew, changing+fencing+" ties"),
	row("delete", "Key Rev", parseDelete, changing+fencing),
	row("delete_key", "Key", parseDeleteKey, common+" no_quorum why").needing(paxos.CapDeleteKey),
	row("delete_prefix", "Prefix", parseDeletePrefix, common+" why page"),
	row("release", "Key Rev", parseRelease, common+" no_quorum"),
	row("empty", "", parseEmpty, common+" generation"),

	row("get", "Key", parseRead(ValueField), reading+" no_value"),
	row("pid", "Key", parseRead(PIDField), reading),
	row("node", "Key", parseRead(NodeField), reading),
	row("revs", "Keys", parseRevs, common).needing(paxos.CapRevs),
	row("time_left", "Key Rev", parseTimeLeft, common+" no_quorum"),
	row("keys", "", parseKeys, common+" prefix sorted start_after page limit entries no_value since ties unstarted"),
	row("info", "Key", parseInfo, common),
	row("config", "Key {Number,Rev}|none", parseConfig, common+" wait search latest page"),

	row("lock", "Key", parseLock, locking).waiting().withHolder(),
	row("try_lock", "Key", parseTryLock, locking+fencing).withHolder(),
	row("unlock", "Key Rev|any", parseUnlock, common+" no_quorum pid").withHolder(),
	row("register", "Name Pid", parseRegister, common+fencing+" no_quorum registration reclaim on_loss"),
	row("unregister", "Name", parseUnregister, common+" no_quorum registration"),

	row("commit", "Steps", parseCommit, common+" no_quorum why text").aboutCommits(),
	row("pause_commits", "Id", parsePauseCommits, common+" why unstarted").aboutCommits(),
	row("resume_commits", "Id", parseResumeCommits, common+" why unstarted").aboutCommits(),
	row("backup", "", parseBackupPage, common+" prefix page unstarted"),

	row("generation", "", parseTarget[Generation], common),
	row("ballot_clock", "", parseTarget[BallotClock], common),
	row("quorum_time", "", parseTarget[QuorumTime], common),
	row("buckets", "", parseTarget[Buckets], common),
	row("declare_emptiable", "", parseDeclareEmptiable, common),
	row("raise_tokens", "Token", parseRaiseTokens, common),
	row("promise_tokens", "Token", parsePromiseTokens, common),
}

// resizeSignature is the only request to the cluster service that has options.
var resizeSignature = row("resize_cluster", "Size", nil, common+" no_quorum why")

// commitSteps has the steps of a commit, each of the form {Name, Args...}.
var commitSteps = []signature{
	row("if_held", "Key Token", nil, ""),
	row("if_rev", "Key Rev", nil, ""),
	row("if_absent", "Key", nil, ""),
	row("set", "Key Value", nil, ""),
	row("create", "Key Value Ties", nil, tying),
	row("delete", "Key", nil, ""),
}

// row returns a signature. args and options are lists of names, separated by spaces.
func row(name etf.Atom, args string, parse func(*parsed) (Request, error), options string) signature {
	s := signature{name: name, args: strings.Fields(args), parse: parse}
	for option := range strings.FieldsSeq(options) {
		s.options = append(s.options, etf.Atom(option))
	}
	return s
}

func (s signature) needing(c paxos.Capability) signature {
	s.capability = c
	return s
}

func (s signature) waiting() signature {
	s.mayWaitForever = true
	return s
}

func (s signature) aboutCommits() signature {
	s.isAboutCommits = true
	return s
}

func (s signature) withHolder() signature {
	s.hasHolder = true
	return s
}

// String returns the form of the request, such as {get, Key, Opts}.
func (s *signature) String() string {
	return fmt.Sprintf("{%s}", strings.Join(slices.Concat([]string{string(s.name)}, s.args, []string{"Opts"}), ", "))
}

// signatureOf returns the row of requests with a name, or nil.
func signatureOf(name etf.Atom) *signature { return rowOf(requests, name) }

func rowOf(table []signature, name etf.Atom) *signature {
	for i := range table {
		if table[i].name == name {
			return &table[i]
		}
	}
	return nil
}

// errUnknownRequest returns the error for a message that names none of requests.
func errUnknownRequest(message any) error {
	names := make([]string, len(requests))
	for i, s := range requests {
		names[i] = string(s.name)
	}
	return bad("unknown request %s; expected a tuple that starts with one of %s", show(message), strings.Join(names, ", "))
}

// errUnknownStep returns the error for a term that is none of commitSteps.
func errUnknownStep(step any) error {
	forms := make([]string, len(commitSteps))
	for i, s := range commitSteps {
		forms[i] = fmt.Sprintf("{%s, %s}", s.name, strings.Join(s.args, ", "))
	}
	last := len(forms) - 1
	return bad("expected %s or %s, got %s", strings.Join(forms[:last], ", "), forms[last], show(step))
}
