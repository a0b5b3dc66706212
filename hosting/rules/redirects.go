package rules

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"trivet/format/textfile"
)

// Redirects is a _redirects file: lines of FROM [KEY=VALUE…] TO [STATUS[!]].
type Redirects []*Redirect

// Redirect is one line of _redirects. A status other than 3xx serves the target without
// redirecting.
type Redirect struct {
	Status int
	Origin *url.URL // of an external target; nil for this site

	source
	from   string // the source as it was written
	query  map[string]string
	to     string // without the origin
	forced bool   // applies even if a file exists
}

// source is a path pattern, optionally limited to one host.
type source struct {
	host string
	path Pattern
}

func (s source) matches(host, path string) bool {
	return (s.host == "" || s.host == host) && s.path.Match(path)
}

func parseSource(text string) (s source, err error) {
	if isURL(text) {
		s.host, text = cutOrigin(text)
		s.host = strings.TrimPrefix(strings.ToLower(s.host), "https://") // http:// stays a part of it
	}
	s.path, err = parsePattern(unescape(text))
	return s, err
}

func isURL(s string) bool {
	return strings.HasPrefix(s, "https://") || strings.HasPrefix(s, "http://")
}

var originPart = regexp.MustCompile(`^https?://[^/?#]*`)

func cutOrigin(address string) (origin, rest string) {
	origin = originPart.FindString(address)
	return origin, "/" + strings.TrimPrefix(address[len(origin):], "/")
}

func unescape(path string) string {
	if plain, err := url.PathUnescape(path); err == nil {
		return plain
	}
	return path
}

// maxLines limits _redirects and _headers, which are scanned for every request.
const maxLines = 2500

// eachLine calls read for each line that is neither empty nor a comment.
func eachLine(text []byte, read func(string) error) error {
	lines := strings.Split(string(textfile.Unmark(text)), "\n")
	if len(text) > MaxBytes || len(lines) > maxLines {
		return fmt.Errorf("more than %d bytes or %d lines", MaxBytes, maxLines)
	}
	for i, line := range lines {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		if err := read(line); err != nil {
			return fmt.Errorf("line %d: %w", i+1, err)
		}
	}
	return nil
}

// ParseRedirects reads a _redirects file.
func ParseRedirects(text []byte) (all Redirects, err error) {
	err = eachLine(text, func(line string) error {
		line, _, _ = strings.Cut(line, " #")
		r := &Redirect{Status: http.StatusMovedPermanently, query: map[string]string{}}
		all = append(all, r)
		return r.parse(strings.Fields(line))
	})
	return all, err
}

func (r *Redirect) parse(words []string) (err error) {
	r.from = words[0]
	if r.source, err = parseSource(r.from); err != nil {
		return err
	}
	for i, word := range words[1:] {
		if word[0] == '/' || isURL(word) {
			return errors.Join(r.parseTarget(word), r.parseStatus(words[i+2:]))
		}
		key, value, found := strings.Cut(word, "=")
		if !found {
			break
		}
		r.query[key] = value
	}
	return errors.New("no target; write /from /to 301")
}

func (r *Redirect) parseTarget(word string) (err error) {
	origin, rest := cutOrigin(word)
	if origin != "" {
		r.Origin, err = url.Parse(origin)
		if err != nil || !validUpstream(r.Origin) {
			return errors.New("the target has an invalid host")
		}
	}
	r.to = rest
	_, err = url.Parse(rest)
	return errors.Join(err, checkPath("the target", rest))
}

var statuses = []int{200, 301, 302, 303, 307, 308, 403, 404, 410, 451}

func (r *Redirect) parseStatus(words []string) error {
	if len(words) == 0 {
		return nil
	}
	if len(words) > 1 {
		return fmt.Errorf("conditions such as %q are not supported", words[1])
	}
	number, forced := strings.CutSuffix(words[0], "!")
	r.Status, _ = strconv.Atoi(number) // 0 is refused below
	r.forced = forced
	if !slices.Contains(statuses, r.Status) || r.Origin != nil && r.Status >= 400 {
		return fmt.Errorf("invalid status %q; use one of %v, 4xx only with a page of this site",
			words[0], statuses)
	}
	return nil
}

// Proxies reports whether the answer is fetched from Origin.
func (r *Redirect) Proxies() bool { return r.Origin != nil && r.Status == http.StatusOK }

// Host returns the host name to which the line is limited, or "".
func (r *Redirect) Host() string { return strings.TrimPrefix(r.host, "http://") }

// OfHost returns the lines that are limited to a host name. Those for plain HTTP have http:// before it.
func (all Redirects) OfHost(host string) (lines Redirects) {
	for _, r := range all {
		if r.host == host {
			lines = append(lines, r)
		}
	}
	return lines
}

// Find returns the first line that matches a request, and its target without the origin. exists
// reports that the path has a file.
func (all Redirects) Find(host string, u *url.URL, exists bool) (*Redirect, *url.URL) {
	for _, r := range all {
		if exists && !r.forced || !r.matches(host, u.Path) {
			continue
		}
		if values := r.path.values(u); r.matchQuery(u, values) {
			return r, r.target(u, values)
		}
	}
	return nil, nil
}

// Hiding is like [Redirects.Find] but returns only a line that replaces a file with an error.
func (all Redirects) Hiding(host, file string) (*Redirect, *url.URL) {
	r, to := all.Find(host, &url.URL{Path: file}, true)
	if r == nil || r.Status < http.StatusBadRequest {
		return nil, nil
	}
	return r, to
}

// Forced returns the lines that apply even if the path has a file or an upstream.
func (all Redirects) Forced() Redirects {
	return slices.DeleteFunc(slices.Clone(all), func(r *Redirect) bool { return !r.forced })
}

// Yielding returns the sources of the other lines, if their paths are taken.
func (all Redirects) Yielding(taken func(path string) bool) (sources []string) {
	for _, r := range all {
		_, path := cutOrigin(r.from)
		example := placeholder.ReplaceAllString(unescape(path), "/any-name")
		if !r.forced && !strings.HasPrefix(r.host, "http://") && taken(example) { // plain HTTP is redirected first
			sources = append(sources, r.from)
		}
	}
	return sources
}

// Serving returns those paths of files that a line with the status 200 may serve under another path.
func (all Redirects) Serving(files []string) (served []string) {
	var targets []string // up to their first placeholder
	for _, r := range all {
		if r.Status == http.StatusOK && r.Origin == nil && r.to != "/" {
			target, _, _ := strings.Cut(reference.Split(r.to, 2)[0], "?")
			targets = append(targets, unescape(target))
		}
	}
	for _, file := range files {
		if slices.ContainsFunc(targets, func(target string) bool { return strings.HasPrefix(file, target) }) {
			served = append(served, file)
		}
	}
	return served
}

func (r *Redirect) matchQuery(u *url.URL, values map[string]string) bool {
	for key, want := range r.query {
		got := u.Query()[key]
		name, isPlaceholder := strings.CutPrefix(want, ":")
		if len(got) == 0 || !isPlaceholder && got[0] != want {
			return false
		}
		values[name] = (&url.URL{Path: got[0]}).EscapedPath()
	}
	return true
}

var leadingSlashes = regexp.MustCompile(`^(/|%2[Ff])+`)

var reference = regexp.MustCompile(`:[A-Za-z]\w*`)

func (r *Redirect) target(asked *url.URL, values map[string]string) *url.URL {
	fill := func(text string, escape func(string) string) string {
		return reference.ReplaceAllStringFunc(text, func(name string) string {
			if value, known := values[name[1:]]; known {
				return escape(value)
			}
			return name
		})
	}
	u, _ := url.Parse(r.to) // parseTarget has checked it
	// Two leading slashes would let the visitor choose the host.
	u.RawPath = leadingSlashes.ReplaceAllString(fill(u.EscapedPath(), strings.Clone), "/")
	u.Path, u.Fragment = unescape(u.RawPath), fill(u.Fragment, unescape)
	u.RawQuery = fill(u.RawQuery, func(value string) string { return url.QueryEscape(unescape(value)) })
	if u.RawQuery == "" && len(r.query) == 0 {
		u.RawQuery = asked.RawQuery
	}
	return u
}
