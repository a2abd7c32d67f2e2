// Package ergoext extends the ergo runtime: a gen_server loop without a goroutine per callback,
// tickers for actors, calls to other nodes from ordinary goroutines, and workarounds for races and
// hangs in the way that ergo starts and stops processes.
package ergoext
