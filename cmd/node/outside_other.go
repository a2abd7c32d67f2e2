//go:build !unix

package main

import "os"

// Only Unix tells these.

func inBackground(*os.File) bool { return false }

func awaitReaderExit(*os.File) bool { return false }
