package releases

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/release"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// programsPackage has programs that use the API of a release. Its main_test.go explains them.
const programsPackage = "tests/releases/testdata/programs"

// programReleases are the releases that the programs run with, beside the working tree.
var programReleases = release.Since(release.V05)

func TestBuildPrograms(t *testing.T) {
	for _, v := range release.Included(programReleases) {
		require.FileExists(t, release.Build(t, v).BuildPackage(t, programsPackage))
	}
	require.FileExists(t, release.Current().BuildPackage(t, programsPackage))
}

// The programs pass with the releases that they were written for, so they show what worked.
func TestProgramsWorkWithReleases(t *testing.T) {
	release.EachOf(t, programReleases, runPrograms)
}

func TestProgramsOfReleasesStillWork(t *testing.T) {
	parts.Need(t, parts.History)
	t.Parallel()
	runPrograms(t, release.Current())
}

// runPrograms runs each program in a process of its own.
func runPrograms(t *testing.T, r release.Release) {
	binary := r.BuildPackage(t, programsPackage)
	run := func(t *testing.T, args ...string) string {
		cmd := exec.Command(binary, args...)
		cmd.Env = append(os.Environ(), "RELEASE="+string(r.Version))
		out, errs, status, err := spawn.Main().Run(cmd)
		require.NoError(t, err)
		require.Zero(t, status, "%s\n%s", out, errs)
		return out
	}
	programs := strings.Fields(run(t, "-test.list=^Test"))
	require.NotEmpty(t, programs)
	for _, name := range programs {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			out := run(t, "-test.v", "-test.timeout=55s", "-test.run=^"+name+"$")
			if r != release.Current() && strings.Contains(out, "--- SKIP: "+name+" ") {
				t.Skip(out)
			}
			require.Contains(t, out, "--- PASS: "+name+" ")
		})
	}
}
