package hosting

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/term"
)

func TestMethodIsLeadingAtomInAnyEncoding(t *testing.T) {
	for payload, want := range map[string]string{
		"\x83w\x03get":                "get",
		"\x83h\x02v\x00\x03adda\x01":  "add",
		"\x83h\x01d\x00\x04caf\xe9":   "café",
		"\x83s\x01x":                  "x",
		"\x83h\x02a\x01w\x03get":      status.OtherLabel,
		"\x83h\x00":                   status.OtherLabel,
		"\x83m\x00\x00\x00\x06secret": status.OtherLabel,
	} {
		require.Equal(t, want, methodOf(&Request{Op: Call, Payload: term.Raw(payload)}))
		for n := range len(payload) {
			require.Contains(t, []string{want, status.OtherLabel}, methodOf(&Request{Op: Call, Payload: term.Raw(payload[:n])}))
		}
	}
}
