package doctor_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
)

// crowd makes a node nearly full or full, because of one resource.
func crowd(f *doctor.Facts, i int, cause string, isFull bool) *status.Report {
	r := node(f, i).Report
	r.Room = status.RoomOf(status.Capacity{NearlyFull: true, Full: isFull, Cause: cause, Quota: status.Usage{Used: 900 << 20, Limit: 1 << 30},
		Disk: status.Usage{Used: 99, Limit: 100}, Memory: status.Usage{Used: 98, Limit: 100}})
	return r
}

func TestLackOfRoomDoesNotBlockRestarts(t *testing.T) {
	f := healthy(4, 3)
	crowd(f, 1, "disk", false)
	crowd(f, 2, "disk", true).Room.Refusing = true
	crowd(f, 4, "disk", true)
	found := doctor.Diagnose(*f)
	require.Len(t, found, 4)
	for _, x := range found {
		require.True(t, x.Lasting, x.Text)
	}
}
