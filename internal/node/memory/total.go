package memory

import (
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
)

// totalOf is Total for the files of a root directory.
func totalOf(root fs.FS) int64 {
	limits := append(physicalMemory(root), cgroupLimits(root)...)
	if len(limits) == 0 {
		return 0
	}
	return slices.Min(limits)
}

// physicalMemory returns the size of the RAM as its only element, or nothing.
func physicalMemory(root fs.FS) []int64 {
	for line := range strings.Lines(read(root, "proc/meminfo")) {
		if fields := strings.Fields(line); len(fields) == 3 && fields[0] == "MemTotal:" {
			return appendSize(nil, fields[1], 1024)
		}
	}
	return nil
}

// cgroupLimits returns the memory limits of the process's control groups and their ancestors. A
// container may see the host's path of its group, but has that group mounted as the root.
func cgroupLimits(root fs.FS) (limits []int64) {
	for line := range strings.Lines(read(root, "proc/self/cgroup")) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		controllers, group, _ := strings.Cut(rest, ":")
		mount, file := "sys/fs/cgroup", "memory.max"
		if slices.Contains(strings.Split(controllers, ","), "memory") { // version 1
			mount, file = "sys/fs/cgroup/memory", "memory.limit_in_bytes"
		} else if controllers != "" {
			continue
		}
		for dir := path.Join(mount, group); strings.HasPrefix(dir, mount); dir = path.Dir(dir) {
			limits = appendSize(limits, read(root, path.Join(dir, file)), 1)
		}
	}
	return limits
}

// appendSize appends a positive number of units, and ignores any other text, such as "max".
func appendSize(sizes []int64, text string, unit int64) []int64 {
	n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	if err != nil || n <= 0 {
		return sizes
	}
	return append(sizes, n*unit)
}

// read returns the text of a file, or "" if it is unreadable.
func read(root fs.FS, name string) string {
	text, _ := fs.ReadFile(root, name)
	return string(text)
}
