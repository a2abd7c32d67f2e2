package dist

import (
	"errors"
	"fmt"
	"runtime"
	"strconv"
)

// wordBits is the size of an int. Tests replace it.
var wordBits = strconv.IntSize

// checkPlatform rejects 32-bit systems, where ergo panics on an unaligned atomic operation as soon
// as a node starts.
func checkPlatform() error {
	if wordBits >= 64 {
		return nil
	}
	return fmt.Errorf("dist: %w: cannot start a node in a %d-bit program (GOARCH=%s); use a 64-bit build, such as amd64 or arm64",
		errors.ErrUnsupported, wordBits, runtime.GOARCH)
}
