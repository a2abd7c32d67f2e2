//go:build !unix

package main

import "os"

// These conditions can be detected only on Unix.

func inBackground(*os.File) bool { return false }

func awaitReaderExit(*os.File) bool { return false }
