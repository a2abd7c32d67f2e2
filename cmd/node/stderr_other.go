//go:build !unix

package main

import "os"

// stderrWithoutSIGPIPE returns standard error: this system has no SIGPIPE.
func stderrWithoutSIGPIPE() *os.File { return os.Stderr }
