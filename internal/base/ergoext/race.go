//go:build race

package ergoext

// Racing reports whether the race detector is enabled.
const Racing = true
