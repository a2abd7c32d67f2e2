package mtls_test

import (
	"bytes"
	"encoding/pem"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/mtls"
	"github.com/paxoskv/paxoskv/tests/support/certs"
)

func inUTF16(text []byte) (out []byte) {
	out = []byte{0xff, 0xfe}
	for _, b := range text {
		out = append(out, b, 0)
	}
	return out
}

// However a file was saved, pasted or concatenated, no CA of a bundle is lost.
func TestReformattedPEMFilesLoadTheSame(t *testing.T) {
	ca, other := certs.New(t), certs.New(t)
	dir := ca.Issue(t.TempDir(), ca)
	second := read(t, other.Issue(t.TempDir(), other), "ca.pem")
	mark := []byte("\ufeff")
	for name, again := range map[string]func([]byte) []byte{
		"as it is":    func(b []byte) []byte { return b },
		"with a mark": func(b []byte) []byte { return append(mark[:3:3], b...) },
		"Windows":     func(b []byte) []byte { return bytes.ReplaceAll(b, []byte("\n"), []byte("\r\n")) },
		"old Macs":    func(b []byte) []byte { return bytes.ReplaceAll(b, []byte("\n"), []byte("\r")) },
		"UTF-16":      inUTF16,
		"indented": func(b []byte) []byte {
			return append([]byte("  "), bytes.ReplaceAll(b, []byte("\n"), []byte(" \n\t "))...)
		},
		"with text":   func(b []byte) []byte { return append([]byte("subject=CN = test\n\n"), b...) },
		"no line end": func(b []byte) []byte { return bytes.TrimSpace(b) },
	} {
		t.Run(name, func(t *testing.T) {
			saved := t.TempDir()
			for _, file := range []string{"cert.pem", "key.pem"} {
				write(t, again(read(t, dir, file)), saved, file)
			}
			first := read(t, dir, "ca.pem")
			bundle := append(again(first), again(second)...)
			if name == "UTF-16" {
				bundle = again(append(first, second...))
			}
			write(t, bundle, saved, "ca.pem")
			u := mtls.Inspect(t.Context(), load(t, saved), "127.0.0.1")
			require.NoError(t, u.Err)
			require.Empty(t, u.Skipped)
			require.Equal(t, load(t, dir).Certificates[0].Certificate[0], u.Shown[0].Raw)
			require.Len(t, u.Trusted, 4, "both, for who dials and for who is dialled")
		})
	}
}

func TestUnusableFileErrorNamesFileAndLine(t *testing.T) {
	ca := certs.New(t)
	dir := ca.Issue(t.TempDir(), ca)
	good := read(t, dir, "ca.pem")
	lines := bytes.Count(good, []byte("\n"))
	der, _ := pem.Decode(good)
	for want, spoil := range map[string]struct {
		file string
		text []byte
	}{
		"line 3: incomplete":               {"ca.pem", append([]byte("\n\n"), bytes.Replace(good, []byte("-----END"), []byte("----END"), 1)...)},
		"line 1: incomplete":               {"ca.pem", append(bytes.ReplaceAll(good, []byte("-----"), []byte("\u2014-")), good...)},
		"the file is DER":                  {"ca.pem", der.Bytes},
		"not plain text":                   {"ca.pem", append(good[:len(good):len(good)], inUTF16(good)...)},
		"no usable PEM certificate":        {"ca.pem", []byte("MIIB")},
		"is TRUSTED CERTIFICATE, expected": {"ca.pem", bytes.ReplaceAll(good, []byte("CERTIFICATE"), []byte("TRUSTED CERTIFICATE"))},
		"is encrypted":                     {"key.pem", pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: []byte("x")})},
		"key: line 1: incomplete":          {"key.pem", read(t, dir, "key.pem")[:60]},
	} {
		before := read(t, dir, spoil.file)
		write(t, spoil.text, dir, spoil.file)
		_, err := mtls.Load(filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem"), filepath.Join(dir, "ca.pem"))
		require.ErrorContains(t, err, want)
		require.ErrorContains(t, err, filepath.Join(dir, spoil.file))
		write(t, before, dir, spoil.file)
	}
	odd := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: []byte("x")})
	write(t, append(good[:len(good):len(good)], odd...), dir, "ca.pem") // such bundles were always taken
	u := mtls.Inspect(t.Context(), load(t, dir), "127.0.0.1")
	require.NoError(t, u.Err)
	require.Len(t, u.Skipped, 1)
	require.True(t, strings.HasPrefix(u.Skipped[0], "CA file "+filepath.Join(dir, "ca.pem")+": line "+strconv.Itoa(lines+1)+": "), u.Skipped[0])
}
