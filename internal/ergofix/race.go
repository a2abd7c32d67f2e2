//go:build race

package ergofix

// Racing reports whether the race detector is enabled.
const Racing = true
