package web

import (
	"encoding/json"
	"mime"
	"strconv"
	"strings"
	"unicode/utf8"
)

const bytesType, jsonType = "application/octet-stream", "application/json"

// contentType returns the type under which a value is served. The store keeps no types, so a value
// is JSON only if the client prefers that and the value is valid. No other type is possible,
// because a browser could run it.
func (a *account) contentType(accept []string, content string) (string, error) {
	if quality(accept, jsonType) <= quality(accept, bytesType) {
		return bytesType, nil
	}
	served := bytesType
	err := a.convert(len(content), func() {
		if utf8.ValidString(content) && json.Valid([]byte(content)) {
			served = jsonType
		}
	})
	return served, err
}

// quality returns the weight with which Accept names a type, or 0. It ignores wildcards, with which
// a client states no preference.
func quality(accept []string, mediaType string) float64 {
	for _, line := range accept {
		for element := range strings.SplitSeq(line, ",") {
			if name, parameters, _ := mime.ParseMediaType(element); name == mediaType {
				if q, err := strconv.ParseFloat(parameters["q"], 64); err == nil {
					return q
				}
				return 1
			}
		}
	}
	return 0
}
