package termfmt

import (
	"strconv"

	"github.com/ergo-services/ergo/etf"
)

// FieldName returns the name of the struct field that a decoded map key stands for, or "". If
// several keys of a decoded map have one name, the last one counts: the canonical order is string,
// binary, atom.
func FieldName(key any) string {
	switch name := key.(type) {
	case etf.Atom:
		return string(name)
	case bool:
		return strconv.FormatBool(name)
	case []byte:
		return string(name)
	case string:
		return name
	}
	return ""
}
