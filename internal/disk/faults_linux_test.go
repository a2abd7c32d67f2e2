package disk

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// faultBatches are for the directory of mostlyDeleted. The second one is a re-bootstrap.
func faultBatches() [][]paxos.Write {
	member := paxos.Write{Kind: paxos.WriteMember, Member: &paxos.MemberState{Config: &paxos.Config{Cluster: 7}}}
	return [][]paxos.Write{drops(votes(20, 0), 2), {{Kind: paxos.WriteDemoteVotes}, member}, {record("last", 1, 10)}}
}

// TestFaultHelper is a process that starts a store, appends faultBatches, and reports each step.
func TestFaultHelper(t *testing.T) {
	dir := os.Getenv(helperDir)
	if dir == "" {
		return
	}
	runtime.LockOSThread() // strace counts the calls of each thread
	s := open(t, dir, 1).(*disk)
	loaded(t, s)
	fmt.Println("started")
	s.SetSpaceWaiter(func(err error, attempt func() error) error {
		for errors.Is(err, ErrNoSpace) {
			err = attempt()
		}
		return err
	})
	for _, ws := range faultBatches() {
		require.NoError(t, s.Append(ws))
		fmt.Println("appended")
	}
}

// injectEverywhere runs TestFaultHelper once for each of its calls of a kind, with a fault in that
// call and the next two. It requires that the directory then has each batch whole or not at all,
// and all acknowledged ones. It returns the outputs.
func injectEverywhere(t *testing.T, call, fault string) (outputs []string) {
	parts.Long(t)
	if _, err := exec.LookPath("strace"); err != nil {
		parts.Need(t, parts.Strace)
	}
	self, err := os.Executable()
	require.NoError(t, err)
	dir, kept := mostlyDeleted(t)
	initial := filesIn(t, dir)
	for n := 1; ; n++ {
		initial.put(t, dir)
		cmd := exec.Command("strace", "-f", "-e", "trace="+call, "-e", fmt.Sprintf("inject=%s:%s:when=%d..%d", call, fault, n, n+2),
			self, "-test.run=^TestFaultHelper$")
		cmd.Env = append(os.Environ(), helperDir+"="+dir)
		b, _ := cmd.CombinedOutput()
		out := string(b)
		if !strings.Contains(out, "INJECTED") && !strings.Contains(out, "SIGKILL") {
			require.Greater(t, n, 10, out)
			return outputs
		}
		outputs = append(outputs, out)
		requireBatches(t, dir, kept, strings.Count(out, "appended"))
	}
}

// requireBatches requires the state after the acknowledged faultBatches, or after one more. Votes
// may have been demoted early.
func requireBatches(t *testing.T, dir string, initial []paxos.Write, acknowledged int) {
	s := open(t, dir, 1)
	defer s.Close()
	found, batches := loaded(t, s), faultBatches()
	var demotion []paxos.Write
	if acknowledged > 0 && found[0].Kind != paxos.WriteMember {
		demotion = batches[1][:1]
	}
	stateAfter := func(ws ...[]paxos.Write) []paxos.Write {
		model := newModel()
		for _, w := range slices.Concat(ws...) {
			model.Load(w)
		}
		return state(model)
	}
	require.Contains(t, [][]paxos.Write{
		stateAfter(initial, slices.Concat(batches[:acknowledged]...), demotion),
		stateAfter(initial, slices.Concat(batches[:min(acknowledged+1, len(batches))]...)),
	}, stateAfter(found, demotion))
}

// The helper writes a list of free pages, divides checkpoints, shrinks the tree and demotes votes.
func TestStateSurvivesKillAtEverySync(t *testing.T) {
	injectEverywhere(t, "fdatasync", "signal=KILL")
}

func TestStartedStoreSurvivesLackOfSpaceInEveryCall(t *testing.T) {
	for call, fault := range map[string]string{"fdatasync": "error=ENOSPC", "pwrite64": "error=EDQUOT"} {
		t.Run(call, func(t *testing.T) {
			for _, out := range injectEverywhere(t, call, fault) {
				if strings.Contains(out, "started") {
					require.Contains(t, out, "PASS")
				}
			}
		})
	}
}
