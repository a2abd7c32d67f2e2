//go:build !linux

package disk

import "os"

func volumeSpace(string) (size, available int64) { return 0, 0 }

func disableReadahead(*os.File) {}
