package adapter

import "testing"

func TestNew(*testing.T) { New(Tested()).Close() }
