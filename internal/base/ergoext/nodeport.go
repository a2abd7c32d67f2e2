package ergoext

import (
	"net"
	"strings"
)

// SplitPort splits NODE:PORT, in which :PORT is optional. An IPv6 address is in brackets if a port
// follows, as in a@[::1]:9100; the returned name has no brackets.
func SplitPort(node string) (name, port string, hasPort bool) {
	alive, host, _ := strings.Cut(node, "@")
	if net.ParseIP(host) != nil {
		return node, "", false
	}
	address, rest, closed := strings.Cut(strings.TrimPrefix(host, "["), "]")
	port, hasPort = strings.CutPrefix(rest, ":")
	if strings.HasPrefix(host, "[") && closed && net.ParseIP(address) != nil && (hasPort || rest == "") {
		return alive + "@" + address, port, hasPort
	}
	return strings.Cut(node, ":")
}
