package term

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPlainTermsAreCanonicalAfterAnyChangeOfAByte(t *testing.T) {
	for _, text := range []string{
		`{1,256,-1,2147483648,-2147483649,4294967296,1.0e308}`, `[1,'']`, `[[],[a]]`, `{"a",<<1>>,'é'}`,
		`#{a => 1,b => #{1 => [],2 => []}}`, `#{{1} => a,{2} => b}`, `#Pid<a@b.1.2.3>`,
	} {
		raw, err := ParseStrictRaw(text)
		require.NoError(t, err)
		require.True(t, isPlain(raw), text)
		for i := range raw {
			require.False(t, isPlain(raw[:i]), "%d bytes of %s", i, text)
			changed := bytes.Clone(raw)
			for range 255 {
				changed[i]++
				if isPlain(changed) {
					canonical, err := canonize(changed[1:])
					require.NoError(t, err, changed)
					require.Equal(t, changed, canonical)
				}
			}
		}
	}
}
