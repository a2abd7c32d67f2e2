package driver

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

func TestCapacityLogDoesNotFlap(t *testing.T) {
	var text strings.Builder
	var l capacityLog
	log := slog.New(slog.NewTextHandler(&text, nil))
	for second := range int64(400) {
		isOdd := second%2 == 1
		isFull := second%20 == 1 && 100 < second && second < 200
		l.update(log, 1000*second, &status.Capacity{NearlyFull: isOdd && second < 300, Full: isFull, Refusing: isFull})
	}
	lines := strings.Split(strings.TrimSpace(text.String()), "\n")
	require.Len(t, lines, 7)
	for i, part := range []string{"has used 80 %", "no room", "refusing", "resumed", "refusing", "resumed", "below 80 %"} {
		require.Contains(t, lines[i], part)
	}
}
