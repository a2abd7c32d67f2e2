package web

import (
	"encoding/base64"
	"encoding/json"
	"io"
	"net/http"
	"reflect"
	"strings"
	"unicode/utf8"
)

// writeJSON writes v as an uncacheable JSON response with the given status code.
func writeJSON(w http.ResponseWriter, code int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(code)
	_ = streamJSON(w, "", v, "\n") // the client may have disconnected
}

// streamJSON writes v between two texts. Unlike encoding/json, it holds only a small part of the
// output at a time, and encodes a nil slice as []. The JSON of a value can be twelve times its
// size.
func streamJSON(w io.Writer, before string, v any, after string) error {
	s := jsonStream{w: w}
	s.write(before)
	s.value(reflect.ValueOf(v))
	s.write(after)
	s.flush()
	return s.err
}

const (
	// bufferBytes is the size at which the buffer of a response is written.
	bufferBytes = 16 << 10
	// jsonPieceBytes is how much of a string is escaped at a time.
	jsonPieceBytes = 1 << 10
)

// jsonStream encodes the types of this package's responses. Its error is sticky.
type jsonStream struct {
	w      io.Writer
	buffer []byte
	err    error
}

func (s *jsonStream) write(text string) {
	s.buffer = append(s.buffer, text...)
	if len(s.buffer) >= bufferBytes {
		s.flush()
	}
}

func (s *jsonStream) flush() {
	if s.err == nil {
		_, s.err = s.w.Write(s.buffer)
	}
	s.buffer = s.buffer[:0]
}

func (s *jsonStream) value(v reflect.Value) {
	switch v = reflect.Indirect(v); v.Kind() {
	case reflect.Invalid:
		s.write("null")
	case reflect.Struct:
		s.object(v)
	case reflect.Slice:
		s.array(v)
	case reflect.String:
		if v.Type() == reflect.TypeFor[base64Text]() {
			s.base64(v.String())
		} else {
			s.string(v.String())
		}
	default:
		s.write(s.marshal(v.Interface()))
	}
}

// object writes a struct, all of whose fields have a json tag.
func (s *jsonStream) object(v reflect.Value) {
	s.write("{")
	separator := ""
	for i := range v.NumField() {
		name, option, _ := strings.Cut(v.Type().Field(i).Tag.Get("json"), ",")
		if name == "-" || (option == "omitempty" || option == "omitzero") && v.Field(i).IsZero() {
			continue
		}
		s.write(separator + `"` + name + `":`)
		s.value(v.Field(i))
		separator = ","
	}
	s.write("}")
}

func (s *jsonStream) array(v reflect.Value) {
	s.write("[")
	for i := range v.Len() {
		if i > 0 {
			s.write(",")
		}
		s.value(v.Index(i))
	}
	s.write("]")
}

func (s *jsonStream) string(text string) {
	s.write(`"`)
	for text != "" && s.err == nil {
		piece := firstPiece(text)
		text = text[len(piece):]
		if !isPlainJSON(piece) {
			quoted := s.marshal(piece)
			piece = quoted[1 : len(quoted)-1]
		}
		s.write(piece)
	}
	s.write(`"`)
}

// base64Text is bytes that a jsonStream encodes as a string in base64.
type base64Text string

func (s *jsonStream) base64(content string) {
	s.write(`"`)
	for content != "" && s.err == nil {
		n := min(len(content), 3*jsonPieceBytes) // a multiple of three needs no padding
		s.write(base64.StdEncoding.EncodeToString([]byte(content[:n])))
		content = content[n:]
	}
	s.write(`"`)
}

func (s *jsonStream) marshal(v any) string {
	encoded, err := json.Marshal(v)
	if err != nil {
		s.err = err
		return `""`
	}
	return string(encoded)
}

// firstPiece returns about jsonPieceBytes of text, without splitting a character.
func firstPiece(text string) string {
	end := min(len(text), jsonPieceBytes)
	for end < min(len(text), jsonPieceBytes+utf8.UTFMax) && !utf8.RuneStart(text[end]) {
		end++
	}
	return text[:end]
}

// plainJSON has the bytes that encoding/json copies into a string as they are.
var plainJSON = func() (plain [256]bool) {
	for c := ' '; c <= '~'; c++ {
		plain[c] = !strings.ContainsRune(`"\<>&`, c)
	}
	return plain
}()

func isPlainJSON(text string) bool {
	for i := range len(text) {
		if !plainJSON[text[i]] {
			return false
		}
	}
	return true
}
