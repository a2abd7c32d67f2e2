package typed

import (
	"bufio"
	"bytes"
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Reader returns a reader that strips a byte-order mark and converts UTF-16, as Windows tools write
// it, to UTF-8. Other input passes through unchanged.
func Reader(r io.Reader) io.Reader { return &reader{from: bufio.NewReader(r)} }

type reader struct {
	from *bufio.Reader
	text io.Reader // nil before the first read
}

func (r *reader) Read(p []byte) (int, error) {
	if r.text == nil {
		r.text = r.detectEncoding()
	}
	return r.text.Read(p)
}

// detectEncoding returns a decoder chosen from the first bytes. UTF-16 without a mark is recognized
// by a zero byte, because every supported format starts with an ASCII character.
func (r *reader) detectEncoding() io.Reader {
	first, _ := r.from.Peek(2) // if it fails, so does the next read
	switch {
	case len(first) < 2:
	case string(first) == "\xff\xfe", first[0] != 0 && first[1] == 0:
		return transform.NewReader(r.from, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewDecoder())
	case string(first) == "\xfe\xff", first[0] == 0 && first[1] != 0:
		return transform.NewReader(r.from, unicode.UTF16(unicode.BigEndian, unicode.UseBOM).NewDecoder())
	case string(first) == byteOrderMark[:2]:
		if first, _ = r.from.Peek(len(byteOrderMark)); string(first) == byteOrderMark {
			_, _ = r.from.Discard(len(byteOrderMark)) // cannot fail after Peek
		}
	}
	return r.from
}

const byteOrderMark = "\uFEFF"

// Text decodes a whole file as Reader does.
func Text(file []byte) []byte {
	text, _ := io.ReadAll(Reader(bytes.NewReader(file))) // reading from memory cannot fail
	return text
}
