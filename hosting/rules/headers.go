package rules

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"
)

// Headers is a _headers file: paths, each followed by "Name: value" or "! Name".
type Headers []headerBlock

type headerBlock struct {
	source
	fields [][2]string // an empty value removes the field
}

// ParseHeaders reads a _headers file.
func ParseHeaders(text []byte) (all Headers, err error) {
	err = eachLine(text, func(line string) error {
		if line[0] == '/' || isURL(line) {
			from, err := parseSource(line)
			all = append(all, headerBlock{source: from})
			return err
		}
		line, remove := strings.CutPrefix(line, "!")
		name, value, colon := strings.Cut(line, ":")
		name, value = http.CanonicalHeaderKey(strings.TrimSpace(name)), strings.TrimSpace(value)
		if len(all) == 0 || colon == remove {
			return errors.New("write a path, and below it lines of 'Name: value'")
		}
		last := &all[len(all)-1]
		last.fields = append(last.fields, [2]string{name, value})
		return checkField(name, value)
	})
	return all, err
}

func checkField(name, value string) error {
	if !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(value) {
		return fmt.Errorf("invalid header field %q", name)
	}
	switch http.CanonicalHeaderKey(name) {
	case "Content-Length", "Content-Range", "Transfer-Encoding", "Connection", "Upgrade":
		return fmt.Errorf("the server sets %s itself", name)
	case "Basic-Auth": // Netlify's password setting, which would be public here
		return fmt.Errorf("%s is not supported; use allow in site.toml", name)
	}
	return nil
}

// Apply sets the headers of the blocks that match any of the paths. Later blocks override earlier
// ones.
func (all Headers) Apply(h http.Header, host string, paths ...string) {
	for _, block := range all {
		if !slices.ContainsFunc(paths, func(p string) bool { return block.matches(host, p) }) {
			continue
		}
		for _, field := range block.fields {
			delete(h, field[0])
		}
		for _, field := range block.fields {
			if field[1] != "" {
				h.Add(field[0], field[1])
			}
		}
	}
}
