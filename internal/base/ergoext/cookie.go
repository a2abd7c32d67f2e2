package ergoext

import (
	"reflect"

	"github.com/ergo-services/ergo/node"
)

// HasEmptyCookie reports whether n was started with an empty cookie. ergo has no accessor for the
// cookie, so it is read by reflection. It never changes after the start.
func HasEmptyCookie(n node.Node) bool {
	cookie := field(reflect.ValueOf(n), "coreInternal", "networkInternal", "cookie")
	return cookie.Kind() == reflect.String && cookie.Len() == 0
}
