package doctor_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
)

func TestUnreadFile(t *testing.T) {
	f := healthy(3, 3)
	gone(f, 1, doctor.Unregistered)
	require.Empty(t, f.UnreadFile(0), "the nodes report no files, like those of release 0.4")
	node(f, 3).Report.Files = []status.File{{Kind: status.AllowFile, Age: 1200}}
	requireTerms(t, f.UnreadFile(time.Second), "node3@h | allow list")
	require.Empty(t, f.UnreadFile(2*time.Second))
}
