//go:build unix && !linux

package job

// Only Linux lets a process keep track of its descendants. Elsewhere the job is its process group.

func adoptOrphans() {}

func descendantGroups() []int { return nil }
