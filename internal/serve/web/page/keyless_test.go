package page

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
)

func TestViewWithoutKeysHasNoKeyIDOrError(t *testing.T) {
	const secret = "s3cret"
	stuck := work{Failing: 2, Oldest: status.WorkItem{ID: secret}, Failed: status.WorkItem{ID: secret, Error: secret}}
	finding := func(l doctor.Level) doctor.Finding { return doctor.Finding{Level: l, Text: secret, Advice: secret} }
	v := view{
		Kinds:      []kind{{Name: "account", Oldest: &callback{ID: secret}, Alarms: stuck, Messages: stuck}},
		Singletons: []status.Singleton{{Name: secret}},
		Findings:   []doctor.Finding{finding(doctor.Critical), finding(doctor.Warning), finding(doctor.Warning)},
		Usage:      status.Census{Prefixes: []status.Group{{Name: secret}}},
	}
	keyless := v.withoutKeys()
	require.NotContains(t, string(encode(keyless)), secret)
	require.EqualValues(t, 2, keyless.Kinds[0].Alarms.Failing)
	require.Regexp(t, `"critical","text":"1 finding".*"warning","text":"2 findings"`, string(encode(keyless.Findings)))
	require.Len(t, keyless.Findings, 2)
}
