package ergoext

import "github.com/ergo-services/ergo/gen"

// MaxFrameKey is the key of dist.Options.MaxFrame, an int, in the environment of a node that runs
// on package dist.
const MaxFrameKey gen.EnvKey = "dist:MaxFrame"
