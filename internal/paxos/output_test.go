package paxos

import (
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestResetEmptiesEveryFieldOfOutput(t *testing.T) {
	var out Output
	for _, value := range reflect.ValueOf(&out).Elem().Fields() {
		if value.Kind() == reflect.Slice {
			value.Set(reflect.MakeSlice(value.Type(), 1, 1))
		} else {
			value.Set(reflect.New(value.Type().Elem()))
		}
	}
	out.Reset()
	for field, value := range reflect.ValueOf(out).Fields() {
		require.True(t, value.IsNil() || value.Kind() == reflect.Slice && value.Len() == 0, field.Name)
	}
}
