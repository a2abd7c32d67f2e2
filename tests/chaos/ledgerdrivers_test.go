//go:build linux

package chaos

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"

	"github.com/stretchr/testify/assert"

	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/tests/support/agent"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
)

// ledgerDriver reads and commits text keys through one interface of the product. A commit has
// succeeded if its answer has no error.
type ledgerDriver interface {
	getText(r *rand.Rand, key string, o agent.Options) answer
	commit(r *rand.Rand, steps []agent.Step, o agent.Options) answer
}

// inGo makes a call on a random node. It also returns the fencing token of the entry.
func (w *world) inGo(r *rand.Rand, call func(*cluster.Node) (cluster.Result, error)) (_ answer, token uint64) {
	n, _ := w.anyNode(r)
	if n == nil {
		return answer{end: now(), outcome: refused, err: errNoNode}, 0
	}
	got, err := call(n)
	if text, isBinary := got.Value.([]byte); isBinary {
		got.Value = string(text)
	}
	return goAnswer(n, got, err), got.Since.Token
}

// callAgent calls a method whose result contains reply.
func (w *world) callAgent(r *rand.Rand, method string, request, result any, reply *agent.Reply) answer {
	a, _ := w.inGo(r, func(n *cluster.Node) (cluster.Result, error) {
		err := n.Agent.Call(method, request, result, agentPatience)
		if err == nil && reply.Err != nil {
			err = reply.Err
		}
		return cluster.Result{}, err
	})
	return a
}

func (g goAPI) getText(r *rand.Rand, key string, o agent.Options) answer {
	a, _ := g.w.inGo(r, func(n *cluster.Node) (cluster.Result, error) { return n.Get([]byte(key), o) })
	return a
}

func (g goAPI) commit(r *rand.Rand, steps []agent.Step, o agent.Options) answer {
	var reply agent.Reply
	return g.w.callAgent(r, "Commit", agent.Commit{Steps: steps, Options: o}, &reply, &reply)
}

// httpAPI sends each request to a random node.
type httpAPI struct{ w *world }

func bucketName(o agent.Options) string { return cmp.Or(o.Bucket, bucket.DefaultBucket) }

func (h httpAPI) getText(r *rand.Rand, key string, o agent.Options) answer {
	response := h.w.request(h.w.anyMachine(r), o.Timeout, "GET /v1/kv/"+key+"?bucket="+bucketName(o), "", http.StatusOK, http.StatusNotFound)
	a := h.w.textAnswer(response, string(response.body))
	if a.outcome == absent && !strings.Contains(string(response.body), `"not_found"`) { // the bucket is still starting
		a.outcome = refused
	}
	return a
}

func (h httpAPI) commit(r *rand.Rand, steps []agent.Step, o agent.Options) answer {
	body, err := json.Marshal(steps)
	assert.NoError(h.w.t, err)
	response := h.w.request(h.w.anyMachine(r), o.Timeout, "POST /v1/commit?bucket="+bucketName(o), string(body),
		http.StatusNoContent, http.StatusNotFound, http.StatusGone, http.StatusPreconditionFailed)
	a := answer{end: now(), outcome: refused, err: response.failure()}
	if response.status == http.StatusNoContent {
		a.err = nil
	} else if response.isIndeterminate() {
		a.outcome = unknown
	}
	return a
}

// evalText evaluates a call of the library, which takes o as its last argument. It converts a value
// to an atom, and omits the key of a false condition.
func (l library) evalText(call string, o agent.Options) answer {
	return l.eval(`(fun({ok, V, Rev}) -> {ok, binary_to_atom(V), Rev}; ({error, {Reason, _}}) -> {error, Reason}; (Other) -> Other end)(
		paxos_kv:%s{bucket, '%s'}, {timeout, %d}]))`, call, bucketName(o), o.Timeout.Milliseconds())
}

func (l library) getText(_ *rand.Rand, key string, o agent.Options) answer {
	return l.evalText(fmt.Sprintf("get(<<%q>>, [rev, ", key), o)
}

// putText is repeated on another node if the first one does not reply.
func (l library) putText(key, value string, o agent.Options) answer {
	return l.evalText(fmt.Sprintf("put(<<%q>>, <<%q>>, [rev, mutable, ", key, value), o)
}

func (l library) commit(_ *rand.Rand, steps []agent.Step, o agent.Options) answer {
	var terms []string
	for _, s := range steps {
		term := fmt.Sprintf("%s, <<%q>>", s.Op, s.Key)
		switch s.Op {
		case "if_held":
			term += fmt.Sprint(", ", s.Token)
		case "if_rev":
			term += fmt.Sprintf(", {%d, <<%q>>, %d}", s.Rev.Token, s.Rev.Node, s.Rev.Incarnation)
		case "set":
			term += fmt.Sprintf(", <<%q>>", s.Value)
		case "create":
			term += fmt.Sprintf(", <<%q>>, [{ttl_ms, %d}]", s.Value, ledgerLease.Milliseconds())
		}
		terms = append(terms, "{"+term+"}")
	}
	a := l.evalText("commit(["+strings.Join(terms, ", ")+"], [", o)
	assert.NotContains(l.w.t, fmt.Sprint(a.err), "bad_request")
	return a
}

// errOtherValue is the failure of a put that has found another value.
var errOtherValue = errors.New("the key has another value")
