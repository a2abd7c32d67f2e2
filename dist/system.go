package dist

import (
	"github.com/paxoskv/paxoskv/dist/internal/ext"
	"github.com/paxoskv/paxoskv/internal/base/ergoext"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
)

// spawnSystem starts the processes that Erlang expects on every node: net_kernel, which replies to
// net_adm:ping, and rex, which rejects remote procedure calls. On a DropIn node the name rex is
// left to the application, as in ergo.
func (w *Wire) spawnSystem(n node.Node) error {
	refusals := map[string]etf.Tuple{"net_kernel": {etf.Atom("error"), etf.Atom("unsupported")}}
	if !w.opts.DropIn {
		refusals["rex"] = etf.Tuple{etf.Atom("badrpc"), etf.Atom("notsup")}
	} else if err := startApplications(n, standIns()); err != nil {
		return err
	}
	for name, refusal := range refusals {
		if _, err := n.Spawn(name, gen.ProcessOptions{}, &systemServer{node: w.name, refusal: refusal}); err != nil {
			return err
		}
	}
	return nil
}

// systemServer is the gen_server behind net_kernel and rex. It replies to the is_auth call and to
// OTP's features_request, and rejects every other call.
type systemServer struct {
	ergoext.Server
	node    string
	refusal etf.Tuple
}

func (x *systemServer) HandleCall(_ *gen.ServerProcess, _ gen.ServerFrom, message etf.Term) (etf.Term, gen.ServerStatus) {
	if raw, ok := message.(Raw); ok {
		r := ext.Reader{B: raw[1:]}
		if r.IsTuple() && r.Tuple() == 2 && r.IsAtom() && r.Atom() == "is_auth" {
			return etf.Atom("yes"), gen.ServerStatusOK
		}
	}
	return x.refusal, gen.ServerStatusOK
}

func (x *systemServer) HandleInfo(process *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	raw, ok := message.(Raw)
	if !ok {
		return gen.ServerStatusOK
	}
	r := ext.Reader{B: raw[1:]}
	if r.IsTuple() && r.Tuple() == 2 && r.IsPid() {
		pid := r.Pid()
		if r.IsAtom() && r.Atom() == "features_request" {
			process.Send(pid, etf.Tuple{etf.Atom("features_reply"), etf.Atom(x.node), etf.List{}})
		}
	}
	return gen.ServerStatusOK
}
