package metrics

import (
	"encoding/json"
	"expvar"
	"net/http"
	"os"
	"reflect"
)

// The Prometheus client imports expvar, which registers /debug/vars with http.DefaultServeMux. That
// page has the command line, with any secrets in it, and needs no credentials. The public API has a
// type of the client, so the import cannot be avoided. Neither a route nor a variable can be
// unregistered, so the route's handler is replaced in place, before the program can serve it.
func init() {
	replaceVarsHandler(reflect.ValueOf(http.DefaultServeMux), make(map[uintptr]bool))
}

// replaceVarsHandler replaces each field with the handler of expvar that is reachable from v. It
// relies on no name in net/http, and changes nothing if it finds no such field. seen has the
// pointers that it has followed.
func replaceVarsHandler(v reflect.Value, seen map[uintptr]bool) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() && !seen[v.Pointer()] {
			seen[v.Pointer()] = true
			replaceVarsHandler(v.Elem(), seen)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			replaceVarsHandler(v.Field(i), seen)
		}
	case reflect.Slice, reflect.Map:
		for _, element := range v.Seq2() {
			replaceVarsHandler(element, seen)
		}
	case reflect.Interface:
		isVars := v.Elem().Kind() == reflect.Func && v.Elem().Pointer() == reflect.ValueOf(expvar.Handler()).Pointer()
		if isVars && v.CanAddr() && v.Type() == reflect.TypeFor[http.Handler]() {
			*(*http.Handler)(v.Addr().UnsafePointer()) = http.HandlerFunc(serveVars)
		}
	default: // other kinds have no handler
	}
}

// serveVars is expvar.Handler with only the program's name in the variable cmdline.
func serveVars(w http.ResponseWriter, _ *http.Request) {
	vars := make(map[string]json.RawMessage)
	expvar.Do(func(v expvar.KeyValue) {
		if text := []byte(v.Value.String()); json.Valid(text) { // a Float can be NaN
			vars[v.Key] = text
		}
	})
	vars["cmdline"], _ = json.Marshal(os.Args[:min(1, len(os.Args))]) // strings always encode
	w.Header().Set("Content-Type", "application/json; charset=utf-8")
	_ = json.NewEncoder(w).Encode(vars) // the client may have disconnected
}
