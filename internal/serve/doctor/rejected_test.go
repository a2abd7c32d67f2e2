package doctor_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
)

func TestRejectedMessagesAreReported(t *testing.T) {
	f := withEntities(func(r *status.Report) { r.Usage.Rejected = []status.Group{{Name: "updates", Keys: 2}} })
	require.Empty(t, doctor.Diagnose(*f))
	require.Regexp(t, `messages to updates were rejected \(2 in total\).*entity updates --rejected`, printed(t, f))
}
