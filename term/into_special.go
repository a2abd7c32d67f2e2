package term

import (
	"math"
	"math/big"
	"reflect"

	"github.com/ergo-services/ergo/etf"
)

// intoSpecial assigns t to a v whose type Encode treats specially, but Decode does not return for
// that term. It reports whether it has.
func intoSpecial(v reflect.Value, t any) bool {
	switch to := v.Addr().Interface().(type) {
	case *big.Int:
		if n, ok := integer(t); ok {
			*to = *n // Set would overwrite digits that a copy of the old value shares
			return true
		}
	case *Raw:
		if raw, err := Encode(t); err == nil {
			*to = raw
			return true
		}
	case *etf.Charlist:
		if s, ok := t.(string); ok {
			*to = charlistOf(s)
			return true
		}
	case *etf.ListImproper:
		*to = improperOf(t)
		return true
	case *etf.Alias:
		if ref, ok := t.(etf.Ref); ok {
			*to = etf.Alias(ref)
			return true
		}
	case *etf.Port:
		if p, ok := t.(Port); ok && p.ID <= math.MaxUint32 {
			*to = etf.Port{Node: p.Node, ID: uint32(p.ID), Creation: p.Creation}
			return true
		}
	case *etf.Function:
		if f, ok := t.(Fun); ok {
			*to = functionOf(f)
			return true
		}
	}
	return false
}

// charlistOf takes each byte of a decoded list as a code point.
func charlistOf(list string) etf.Charlist {
	runes := make([]rune, len(list))
	for i := range runes {
		runes[i] = rune(list[i])
	}
	return etf.Charlist(runes)
}

// improperOf returns the elements of t, if it is a list, followed by its tail.
func improperOf(t any) etf.ListImproper {
	switch l := t.(type) {
	case etf.ListImproper:
		return l
	case string:
		return improperOf(listOf(l))
	case etf.List:
		if len(l) == 0 {
			return etf.ListImproper{}
		}
		return append(etf.ListImproper(l), etf.List{})
	}
	return etf.ListImproper{t}
}

// functionOf is the inverse of funOf.
func functionOf(f Fun) etf.Function {
	free := make([]etf.Term, len(f.Free))
	for i, v := range f.Free {
		free[i] = v
	}
	return etf.Function{
		Module: f.Module, Arity: f.Arity, Index: f.Index, Unique: f.Uniq,
		OldIndex: uint32(f.OldIndex), OldUnique: uint32(f.OldUniq),
		Pid: f.Pid, FreeVars: free,
	}
}
