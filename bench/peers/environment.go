package main

import (
	"cmp"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"
)

// An environment describes the machine and the software of a run. A fact that cannot be read is
// "unknown".
type environment struct {
	CPU, Kernel, FileSystem string
	Cores                   int
	Virtual                 bool
	Go, Etcd, Raft, OTP     string
	ProtoActor              string
}

const unknown = "unknown"

// readEnvironment describes this machine. disk is the directory of the persistent stores.
func readEnvironment(disk string) environment {
	cpuinfo, _ := os.ReadFile("/proc/cpuinfo")
	e := environment{CPU: unknown, Cores: runtime.NumCPU(), Virtual: strings.Contains(string(cpuinfo), " hypervisor"),
		Kernel: output("uname", "-sr"), FileSystem: output("findmnt", "--noheadings", "--first-only", "--output", "FSTYPE", "--target", disk),
		Go: strings.TrimPrefix(runtime.Version(), "go"), Etcd: moduleVersion("go.etcd.io/etcd/server/v3"), Raft: moduleVersion("github.com/hashicorp/raft"),
		ProtoActor: moduleVersion("github.com/asynkron/protoactor-go"),
		OTP:        output("erl", "-noshell", "-eval", "io:put_chars(erlang:system_info(otp_release)), halt().")}
	if m := regexp.MustCompile(`model name\s*: (.*)`).FindSubmatch(cpuinfo); m != nil {
		e.CPU = string(m[1])
	}
	return e
}

// output returns what a command prints.
func output(command string, args ...string) string {
	text, err := exec.Command(command, args...).Output()
	if err != nil {
		return unknown
	}
	return cmp.Or(strings.TrimSpace(string(text)), unknown)
}

// moduleVersion returns the version of a module that this program was built with.
func moduleVersion(path string) string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, m := range info.Deps {
			if m.Path == path {
				return strings.TrimPrefix(m.Version, "v")
			}
		}
	}
	return unknown
}
