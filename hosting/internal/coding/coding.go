// Package coding chooses content codings, and compresses the answers of applications and upstreams.
package coding

import (
	"regexp"
	"strconv"
	"strings"
)

// MinSize is the size of the smallest body that is worth compressing.
const MinSize = 512

var textual = regexp.MustCompile(`^text/|[-/+](json|ndjson|xml|javascript|wasm|ttf|otf)$`)

// Textual reports whether content of a media type compresses well.
func Textual(contentType string) bool {
	name, _, _ := strings.Cut(strings.ToLower(contentType), ";")
	return !strings.HasPrefix(name, "application/grpc") && textual.MatchString(strings.TrimSpace(name))
}

// Negotiate picks a content coding by Accept-Encoding (RFC 9110 section 12.5.3); empty: none.
func Negotiate(accept string, offered ...string) (best string) {
	most := 0.0
	for _, coding := range offered {
		if q := weight(accept, coding); q > most {
			best, most = coding, q
		}
	}
	if weight(accept, "identity") > most {
		return ""
	}
	return best
}

func weight(accept, coding string) float64 {
	for item := range strings.SplitSeq(accept, ",") {
		name, parameter, weighted := strings.Cut(item, ";")
		if !strings.EqualFold(strings.TrimSpace(name), coding) {
			continue
		}
		if !weighted {
			return 1
		}
		_, number, _ := strings.Cut(parameter, "=")
		q, _ := strconv.ParseFloat(strings.TrimSpace(number), 64) // malformed: not acceptable
		return q
	}
	return 0
}
