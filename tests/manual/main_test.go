package manual_test

import (
	"testing"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
)

func TestMain(m *testing.M) { cluster.Main(m) }
