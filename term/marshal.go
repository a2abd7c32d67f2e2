package term

import (
	"bytes"
	"encoding"
	"fmt"
	"reflect"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
)

// appendMarshaled appends the result of v's marshal method as a binary.
func appendMarshaled[M any](e *encoder, v M, marshal func(M) ([]byte, error)) error {
	b, err := marshal(v)
	if err != nil {
		return refuseCause(v, err)
	}
	if name := omittedField(reflect.ValueOf(v), b, marshal); name != "" {
		return refuse(v, "it has the marshal method of an embedded field, which omits the field "+name+
			"; give the embedded field a name, or the struct its own methods")
	}
	return e.binary(b)
}

// omittedField returns the name of an exported field of v that is lost because Go has promoted the
// marshal method of an embedded field, or "". b is the result of that method.
func omittedField[M any](v reflect.Value, b []byte, marshal func(M) ([]byte, error)) string {
	fields := reflect.Indirect(v)
	embedded, found := embeddedMarshaler(fields, b, marshal)
	if !found {
		return ""
	}
	// Reflection does not distinguish a promoted method from one that the struct declares, whose
	// inverse may compute the other fields.
	decoded := reflect.New(v.Type()).Elem()
	if DecodeInto(termfmt.AppendBinary([]byte{termfmt.TagVersion}, b), decoded.Addr().Interface()) != nil {
		return ""
	}
	for i := range fields.NumField() {
		isLost := !fields.Field(i).IsZero() && reflect.Indirect(decoded).Field(i).IsZero()
		if f := fields.Type().Field(i); isLost && i != embedded && f.IsExported() {
			return f.Name
		}
	}
	return ""
}

// embeddedMarshaler returns the index of an embedded field of v that alone marshals to b.
func embeddedMarshaler[M any](v reflect.Value, b []byte, marshal func(M) ([]byte, error)) (int, bool) {
	if v.Kind() != reflect.Struct {
		return 0, false
	}
	for i := range v.NumField() {
		field := v.Field(i)
		if !field.CanInterface() || !v.Type().Field(i).Anonymous {
			continue
		}
		field = reflect.Indirect(field)
		if !field.IsValid() {
			continue
		}
		if field.CanAddr() {
			field = field.Addr()
		}
		if m, ok := reflect.TypeAssert[M](field); ok {
			if alone, err := marshal(m); err == nil && bytes.Equal(alone, b) {
				return i, true
			}
		}
	}
	return 0, false
}

// isMarshaler reports whether Encode calls MarshalETF for the values of a type.
func isMarshaler(t reflect.Type) bool { return t.Implements(reflect.TypeFor[etf.Marshaler]()) }

// unmarshalerOf returns the method that decodes a binary into v, or nil. encodedAs is the type
// whose methods Encode had: that of v, or of the pointer to it.
func unmarshalerOf(v reflect.Value, encodedAs reflect.Type) func([]byte) error {
	binary, hasBinary := reflect.TypeAssert[etf.Unmarshaler](v.Addr())
	text, hasText := reflect.TypeAssert[encoding.TextUnmarshaler](v.Addr())
	switch {
	case hasBinary && isMarshaler(encodedAs):
		return binary.UnmarshalETF
	case hasText && v.Kind() == reflect.Struct:
		return text.UnmarshalText
	case hasBinary && v.Kind() != reflect.String && !reflect.TypeFor[[]byte]().AssignableTo(v.Type()):
		return binary.UnmarshalETF // v has no other conversion from a binary
	}
	return nil
}

// intoUnmarshaler calls the unmarshal method of v. That panics if it is promoted from an embedded
// pointer that is nil.
func intoUnmarshaler(v reflect.Value, b []byte, unmarshal func([]byte) error) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("%w: its unmarshal method panicked: %v", misfit(v, b), cause)
		}
	}()
	if err := unmarshal(b); err != nil {
		return fmt.Errorf("%w: %w", misfit(v, b), err)
	}
	return nil
}
