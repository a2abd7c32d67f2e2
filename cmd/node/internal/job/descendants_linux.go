package job

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"
)

// adoptOrphans makes this process a child subreaper. Orphans then remain its descendants, and their
// zombies do not keep the process group alive in a container whose init process does not reap them.
func adoptOrphans() { _ = unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) } // without it, init adopts them

// descendantGroups returns the process groups of the running descendants of this process. A program
// such as timeout(1) creates its own group. Daemons, which have started another session, are
// excluded.
func descendantGroups() (groups []int) {
	if errors.Is(unix.Waitid(unix.P_ALL, 0, nil, unix.WEXITED|unix.WNOHANG|unix.WNOWAIT, nil), unix.ECHILD) {
		return nil
	}
	if self, _ := os.Readlink("/proc/self"); self != strconv.Itoa(os.Getpid()) {
		return nil // /proc is missing, or numbers the processes of another namespace
	}
	session, _ := unix.Getsid(0)
	children := sessionProcesses(session)
	for queue := children[os.Getpid()]; len(queue) > 0; queue = queue[1:] {
		p := queue[0]
		if !p.zombie && p.group != unix.Getpgrp() && !slices.Contains(groups, p.group) {
			groups = append(groups, p.group)
		}
		queue = append(queue, children[p.pid]...)
		delete(children, p.pid)
	}
	return groups
}

type process struct {
	pid, group int
	zombie     bool
}

// sessionProcesses returns the processes of a session, indexed by parent process ID.
func sessionProcesses(session int) map[int][]process {
	children := make(map[int][]process)
	entries, _ := os.ReadDir("/proc") // returns what it could read
	for _, e := range entries {
		pid, err := strconv.Atoi(e.Name())
		if err != nil {
			continue
		}
		if sid, err := unix.Getsid(pid); err != nil || sid != session {
			continue
		}
		stat, _ := os.ReadFile("/proc/" + e.Name() + "/stat") // the process may have exited
		var state string
		var parent, group int
		if _, err := fmt.Sscan(string(stat[bytes.LastIndexByte(stat, ')')+1:]), &state, &parent, &group); err == nil {
			children[parent] = append(children[parent], process{pid, group, state == "Z"})
		}
	}
	return children
}
