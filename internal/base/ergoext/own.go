package ergoext

import "github.com/ergo-services/ergo/gen"

// IsOwn reports whether a behavior is one of this project's: it embeds Server, or is an Idle. Such
// a process exchanges exact terms with other nodes, even on a node whose other processes use ergo's
// codec.
func IsOwn(behavior gen.ProcessBehavior) bool {
	_, own := behavior.(interface{ own() })
	return own
}

func (*Server) own() {}
func (*Idle) own()   {}
