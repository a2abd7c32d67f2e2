package doctor_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
)

func TestFailingSingletonIsReportedWithErrorAndNextStep(t *testing.T) {
	for problem, words := range map[doctor.Problem]string{doctor.SingletonDown: "runs nowhere", doctor.CrashingSingleton: "keeps crashing"} {
		f := withEntities(func(*status.Report) {})
		// Only the last member reports it, as beside members of release 0.7.
		f.Nodes[len(f.Nodes)-1].Report.FailingSingletons = []status.FailingSingleton{{Name: "scheduler",
			HasCrashed: problem == doctor.CrashingSingleton, Last: status.WorkItem{Error: `"bad value"`, Failures: 4, Node: name(2)}}}
		require.Empty(t, doctor.Diagnose(*f), "they decide the exit status and --wait")
		work := doctor.DiagnoseWork(*f)
		require.Len(t, work, 1)
		require.Equal(t, problem, work[0].Problem)
		require.Regexp(t, "singleton scheduler "+words+`.*"bad value" \(4 recent failures, the last on node2@h\).*Correct the cause`, printed(t, f))
	}
}
