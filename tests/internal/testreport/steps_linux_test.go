package main

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/repo"
)

const sampleSteps = `set -euo pipefail
. "$0"
scratch=$1
unset PAXOSKV_OMIT # the run of CI that executes this test may have set it
step_good() { echo noise; }
step_idle() { chrt --pid $BASHPID | grep SCHED_IDLE; }
step_offline() { echo unreachable >"$scratch/offline.omitted"; }
step_one() { omit_step archives || false; }
step_both() { omit_step archives cross-builds || true; }
step_script() { echo cause; false; echo noise; }
step_tests() { echo noise; echo TestBroken >>"$TEST_REPORT"; exit 2; }
`

// summaryOf runs commands with the functions of .ci/steps.sh.
func summaryOf(t *testing.T, commands string) (string, error) {
	out, err := exec.Command("bash", "-c", sampleSteps+commands, repo.Path(".ci/steps.sh"), t.TempDir()).CombinedOutput()
	_, summary, found := strings.Cut(string(out), "== summary")
	require.True(t, found, "%s", out)
	return summary, err
}

func TestFailedStepHidesNoOther(t *testing.T) {
	summary, err := summaryOf(t, "start_background script idle; run tests good; await_background; summarize script idle tests good")
	require.Error(t, err)
	require.Regexp(t, `script +FAILED.*\nidle +passed.*\ntests +FAILED.*\ngood +passed`, summary)
	require.Regexp(t, `(?s)\.ci/run script\ncause\n.*\.ci/run tests\nTestBroken\n$`, summary)
	require.NotContains(t, summary, "noise")
}

func TestSummaryFailsUnlessEveryStepHasPassed(t *testing.T) {
	_, err := summaryOf(t, "run good; summarize good")
	require.NoError(t, err)
	_, err = summaryOf(t, "run good; summarize good idle")
	require.Error(t, err)
}

func TestOmittedStepIsNotReportedAsPassed(t *testing.T) {
	summary, err := summaryOf(t, "run offline; summarize offline")
	require.NoError(t, err)
	require.Regexp(t, `offline +NOT RUN: unreachable\n$`, summary)
}

func TestSummaryListsOmittedParts(t *testing.T) {
	summary, err := summaryOf(t, "PAXOSKV_OMIT='ergosuite archives'; run one both; summarize one both")
	require.NoError(t, err)
	require.Regexp(t, `one +NOT RUN: this run omits archives\nboth +passed.*\nomitted parts.*: ergosuite archives\n$`, summary)
}
