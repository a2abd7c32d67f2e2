package ergoext

import (
	"errors"

	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/lib"
	"github.com/ergo-services/ergo/node"
)

// FreeNameAfter releases the name of a child whose spawn has returned err. ergo keeps the name of a
// process whose Init has returned an error, so that child could never start again.
func FreeNameAfter(err error, parent gen.Process, name string) {
	if err == nil || name == "" || errors.Is(err, lib.ErrTaken) || errors.Is(err, lib.ErrProcessContext) {
		return
	}
	if n, ok := parent.Env(node.EnvKeyNode).(node.Node); ok {
		_ = n.UnregisterName(name) // after a panic, ergo has released it
	}
}
