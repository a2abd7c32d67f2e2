package mtls

import (
	"bytes"
	"encoding/pem"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode"

	"github.com/paxoskv/paxoskv/internal/base/typed"
)

// block is a PEM block with the number of its first line.
type block struct {
	*pem.Block
	line int
}

// beginLine matches a line that is meant to start a block, even if a word processor has replaced
// its dashes.
var beginLine = regexp.MustCompile(`^[\p{Pd}−]+ *BEGIN `)

// parseBlocks returns the PEM blocks of a file. encoding/pem silently skips blocks that are
// indented, follow a byte-order mark, or are incomplete. parseBlocks accepts the first two kinds
// and fails on the rest, because a silently missing CA would lock hosts out.
func parseBlocks(file []byte) (all []block, err error) {
	if bytes.HasPrefix(file, []byte{0x30, 0x82}) {
		return nil, errors.New("the file is DER, not PEM; convert a certificate with \"openssl x509 -inform der -in FILE -out NEW\"")
	}
	text := strings.NewReplacer("\r\n", "\n", "\r", "\n", "----------BEGIN ", "-----\v-----BEGIN ").Replace(string(typed.Text(file)))
	var part strings.Builder
	from := 0 // the first line of part; 0 before the first block
	end := func() error {
		b, _ := pem.Decode([]byte(part.String()))
		if b == nil && from > 0 {
			return fmt.Errorf("line %d: incomplete or malformed PEM block", from)
		} else if from > 0 {
			all = append(all, block{b, from})
		}
		part.Reset()
		return nil
	}
	for i, line := range strings.Split(text, "\n") {
		if strings.ContainsRune(line, 0) {
			return nil, fmt.Errorf("line %d: not plain text, or in a different encoding from the preceding lines", i+1)
		}
		for piece := range strings.SplitSeq(line, "\v") { // files concatenated without a newline
			piece = strings.TrimFunc(piece, func(r rune) bool { return unicode.IsSpace(r) || r == '\uFEFF' })
			if beginLine.MatchString(piece) {
				if err := end(); err != nil {
					return nil, err
				}
				from = i + 1
			}
			part.WriteString(piece + "\n")
		}
	}
	return all, end()
}

// encodeBlocks returns the blocks as normalized PEM, for crypto/tls.
func encodeBlocks(all []block) []byte {
	var b bytes.Buffer
	for _, one := range all {
		_ = pem.Encode(&b, one.Block) // cannot fail for a decoded block and a buffer
	}
	return b.Bytes()
}

// checkUnencrypted returns an error if a private key is protected by a password.
func checkUnencrypted(all []block) error {
	for _, b := range all {
		if b.Type == "ENCRYPTED PRIVATE KEY" || strings.HasSuffix(b.Type, "PRIVATE KEY") && strings.Contains(b.Headers["Proc-Type"], "ENCRYPTED") {
			return errors.New("the private key is encrypted; remove its password with \"openssl pkey -in KEY -out NEW\"")
		}
	}
	return nil
}
