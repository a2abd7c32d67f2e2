// Package page_test tests the status page of real nodes in Chromium. It is a separate module, so
// that users of the store do not depend on chromedp.
package page_test

import (
	"testing"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
)

func TestMain(m *testing.M) { cluster.Main(m) }
