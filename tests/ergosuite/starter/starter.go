// Package starter takes the place of package ergo in ergo's own tests. It starts their nodes with
// the function that an environment variable selects.
package starter

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/ergo-services/ergo"
	"github.com/ergo-services/ergo/node"

	"github.com/paxoskv/paxoskv/dist"
)

// Env is the environment variable that names the start function.
const Env = "ERGOSUITE_START"

// The values of Env.
const (
	Ergo   = "ergo.StartNode"
	Raw    = "dist.Start"
	DropIn = "dist.StartNode"
)

// StartNode has the signature of ergo.StartNode.
func StartNode(name, cookie string, options node.Options) (node.Node, error) {
	return StartNodeWithContext(context.Background(), name, cookie, options)
}

// StartNodeWithContext has the signature of ergo.StartNodeWithContext.
func StartNodeWithContext(ctx context.Context, name, cookie string, options node.Options) (node.Node, error) {
	options.System.DisableAnonMetrics = true
	n, err := start(ctx, name, cookie, options)
	// ergo's EPMD server acknowledges a registration before it records the name.
	for deadline := time.Now().Add(5 * time.Second); err == nil && time.Now().Before(deadline); time.Sleep(time.Millisecond) {
		if _, unknown := n.Resolve(name); unknown == nil {
			break
		}
	}
	return n, err
}

func start(ctx context.Context, name, cookie string, options node.Options) (node.Node, error) {
	switch function := os.Getenv(Env); function {
	case Ergo:
		return ergo.StartNodeWithContext(ctx, name, cookie, options)
	case Raw:
		_, n, err := dist.Start(ctx, name, options, dist.Options{Cookie: cookie})
		return n, err
	case DropIn:
		return dist.StartNodeWithContext(ctx, name, cookie, options)
	default:
		return nil, fmt.Errorf("%s is %q, which is not a start function", Env, function)
	}
}
