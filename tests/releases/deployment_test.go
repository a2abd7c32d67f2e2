package releases

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/release"
)

// limitsSetting matches the limits in a line that is no comment.
var limitsSetting = regexp.MustCompile(`(?m)^[^#\n]*(?:--limits|PAXOSKV_LIMITS)[= ](\S+)`)

// A deployment that builds on these files gets the new ones with an upgrade. A new limit, such as a
// quota, would refuse what the cluster has accepted so far.
func TestDeploymentFilesAddNoLimit(t *testing.T) {
	limits := func(t *testing.T, r release.Release) (all []string) {
		for _, file := range []string{"kubernetes/base/statefulset.yaml", "systemd/paxoskv.env", "systemd/paxoskv.service"} {
			for _, match := range limitsSetting.FindAllStringSubmatch(r.Read(t, "deploy/"+file), -1) {
				for limit := range strings.SplitSeq(match[1], ",") {
					all = append(all, file+": "+limit)
				}
			}
		}
		require.NotEmpty(t, all)
		return all
	}
	release.EachOf(t, release.Since(release.V05), func(t *testing.T, r release.Release) {
		require.Subset(t, limits(t, r), limits(t, release.Current()))
	})
}
