package workers

import (
	"fmt"
	"net/url"
	"path"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"
)

// Routing holds the options of wrangler's assets section.
type Routing struct {
	HTML     string `json:"html"`      // html_handling
	NotFound string `json:"not_found"` // not_found_handling
	// WorkerFirst holds patterns of the paths that go to the application even if a file matches.
	// Paths that match a pattern with a leading ! never go there. The list is nil if the
	// configuration has no run_worker_first, and empty if that is false.
	WorkerFirst []string `json:"worker_first,omitzero"`
	// Navigation makes NotFound, not the application, answer browsers that open an unknown path.
	Navigation bool `json:"navigation,omitempty"`
}

// The values of [Routing.HTML] and [Routing.NotFound].
const (
	None       = "none"
	AutoSlash  = "auto-trailing-slash"
	ForceSlash = "force-trailing-slash"
	DropSlash  = "drop-trailing-slash"
	SinglePage = "single-page-application"
	ErrorPage  = "404-page"
)

const (
	maxPatterns = 200
	maxPattern  = 200
)

// Check validates the options.
func (r Routing) Check() error {
	if known := []string{AutoSlash, ForceSlash, DropSlash, None}; !slices.Contains(known, r.HTML) {
		return fmt.Errorf("invalid html_handling %.40q; choose from %q", r.HTML, known)
	}
	if known := []string{SinglePage, ErrorPage, None}; !slices.Contains(known, r.NotFound) {
		return fmt.Errorf("invalid not_found_handling %.40q; choose from %q", r.NotFound, known)
	}
	for i, p := range r.WorkerFirst {
		if i == maxPatterns || len(p) > maxPattern || !path.IsAbs(strings.TrimPrefix(p, "!")) {
			return fmt.Errorf("invalid route %.40q; there may be %d routes of %d bytes, "+
				"which begin with / or !/", p, maxPatterns, maxPattern)
		}
	}
	return nil
}

// ToWorker reports whether a pattern matches a path, and if so whether the application gets it.
func (r Routing) ToWorker(name string) (worker, matched bool) {
	for _, pattern := range r.WorkerFirst {
		if pattern, negated := strings.CutPrefix(pattern, "!"); matches(decode(pattern), name) {
			if negated {
				return false, true
			}
			matched = true
		}
	}
	return matched, matched
}

// decode returns a pattern in the form of the paths that it is compared with.
func decode(pattern string) string {
	if decoded, err := url.PathUnescape(pattern); err == nil {
		pattern = decoded
	}
	return norm.NFC.String(pattern)
}

// matches reports whether name matches a pattern in which * stands for any text.
func matches(pattern, name string) bool {
	parts := strings.Split(pattern, "*")
	if len(parts) == 1 {
		return pattern == name
	}
	name, found := strings.CutPrefix(name, parts[0])
	for i := 1; found && i < len(parts)-1; i++ {
		_, name, found = strings.Cut(name, parts[i])
	}
	return found && strings.HasSuffix(name, parts[len(parts)-1])
}

// Find returns the file for a clean path, or "", and the one path under which that file is served.
func (r Routing) Find(asked string, exists func(string) bool) (file, canonical string) {
	file = r.lookUp(asked, exists)
	stem, page := strings.CutSuffix(file, ".html")
	if !page || r.HTML == None {
		return file, file
	}
	canonical, index := strings.CutSuffix(stem, "/index")
	if canonical == "" || r.HTML == ForceSlash || r.HTML == AutoSlash && index {
		canonical += "/"
	}
	if r.lookUp(canonical, exists) != file { // another file has that path
		return file, file
	}
	return file, canonical
}

func (r Routing) lookUp(asked string, exists func(string) bool) string {
	candidates := []string{asked}
	if stem, slash := strings.CutSuffix(asked, "/"); r.HTML != None && slash {
		candidates = append(candidates, stem+"/index.html", stem+".html")
	} else if r.HTML != None {
		stem = strings.TrimSuffix(strings.TrimSuffix(asked, ".html"), "/index")
		candidates = append(candidates, asked+".html", asked+"/index.html",
			stem+"/index.html", stem+".html")
	}
	if i := slices.IndexFunc(candidates, exists); i >= 0 {
		return candidates[i]
	}
	return ""
}

// Fallback returns the page for a clean path that has no file, or "".
func (r Routing) Fallback(asked string, exists func(string) bool) string {
	if r.NotFound == SinglePage && exists("/index.html") {
		return "/index.html"
	}
	for i := len(asked) - 1; i >= 0 && r.NotFound == ErrorPage; i-- {
		if asked[i] == '/' && exists(asked[:i]+"/404.html") {
			return asked[:i] + "/404.html"
		}
	}
	return ""
}
