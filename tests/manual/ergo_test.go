package manual_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/markdown"
)

// The picture in docs/reference/ergo.md shows the processes of a running application, in the order
// of their start.
func TestSupervisionTreeMatchesRunningNode(t *testing.T) {
	picture := markdown.Read(t, root+"/docs/reference/ergo.md").Block("text")
	var drawn, running []string
	for _, m := range regexp.MustCompile(`(?m)^(.*)── (\S+)`).FindAllStringSubmatch(picture, -1) {
		if nested := len([]rune(m[1])) > 1; nested {
			m[2] = "  " + m[2]
		}
		drawn = append(drawn, m[2])
	}

	n := apptest.Cluster(t, 1).Node(0)
	info, err := n.ApplicationInfo(app.Name)
	require.NoError(t, err)
	supervisors, err := n.ProcessByPid(info.PID).Children()
	require.NoError(t, err)
	for _, pid := range supervisors {
		supervisor := n.ProcessByPid(pid)
		running = append(running, supervisor.Name())
		children, err := supervisor.Children()
		require.NoError(t, err)
		for _, pid := range children {
			running = append(running, "  "+n.ProcessByPid(pid).Name())
		}
	}
	require.Equal(t, running, drawn)
}

func TestGuidesShowTheCodeThatEntitytestRuns(t *testing.T) {
	for file, page := range map[string]string{
		"guide_test.go":         "docs/guides/alarms.md",
		"guidemessages_test.go": "docs/guides/entity-messages.md",
	} {
		source, err := os.ReadFile(filepath.Join(root, "entity", "entitytest", file))
		require.NoError(t, err)
		_, example, found := strings.Cut(string(source), page+".\n\n")
		require.True(t, found, file)
		for part := range strings.SplitSeq(example, "\nfunc Test") { // a test has its own block
			require.Contains(t, pages(t)[page], part)
		}
	}
}
