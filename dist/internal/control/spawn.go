package control

import (
	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/dist/internal/ext"
	"github.com/paxoskv/paxoskv/internal/base/termfmt"
)

// Spawn holds the elements of a SpawnRequest or a SpawnReply.
type Spawn struct {
	Module, Function etf.Atom
	Arity            uint64
	Name             etf.Atom // ergo's option {name, Name}, under which the process is registered
	Link, Monitor    bool     // requested, or confirmed by the reply
	Result           Who      // the new process, or the reason of the failure as a name
}

// The flags of a SpawnReply.
const spawnLinked, spawnMonitored = 1, 2

// parse reads one element. It ignores contents that it does not know, such as other options.
func (s *Spawn) parse(element []byte, letter rune) {
	r := &ext.Reader{B: element}
	switch letter {
	case 'm':
		if r.Tuple() == 3 {
			s.Module, s.Function, s.Arity = r.Atom(), r.Atom(), r.Uint()
		}
	case 'o':
		for n := r.List(); n > 0 && r.Err == nil; n-- {
			s.parseOption(&ext.Reader{B: r.Skip()})
		}
	case 'l':
		flags := r.Uint()
		s.Link, s.Monitor = flags&spawnLinked != 0, flags&spawnMonitored != 0
	case 'v':
		s.Result = who(r)
	}
}

func (s *Spawn) parseOption(r *ext.Reader) {
	pair := r.IsTuple() && r.Tuple() == 2
	switch r.Atom() {
	case "link":
		s.Link = true
	case "monitor":
		s.Monitor = true
	case "name":
		if pair {
			s.Name = r.Atom()
		}
	}
}

// append appends one element. A request has no options other than Name.
func (s *Spawn) append(dst []byte, letter rune) (_ []byte, err error) {
	switch letter {
	case 'm':
		if dst, err = ext.AppendAtom(termfmt.AppendTupleHeader(dst, 3), s.Module); err == nil {
			dst, err = ext.AppendAtom(dst, s.Function)
		}
		return termfmt.AppendUint(dst, s.Arity), err
	case 'o':
		if s.Name != "" {
			dst = termfmt.AppendAtom(termfmt.AppendTupleHeader(termfmt.AppendListHeader(dst, 1), 2), "name")
			dst, err = ext.AppendAtom(dst, s.Name)
		}
		return append(dst, termfmt.TagNil), err
	case 'l':
		flags := uint64(0)
		if s.Link {
			flags |= spawnLinked
		}
		if s.Monitor {
			flags |= spawnMonitored
		}
		return termfmt.AppendUint(dst, flags), nil
	}
	return s.Result.append(dst)
}
