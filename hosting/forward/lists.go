package forward

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"trivet/format/textfile"
)

const (
	maxListBytes = 32 << 20
	listLife     = 24 * time.Hour
	listTimeout  = 45 * time.Second
)

// hostSet is a set of host names, each including its subdomains.
type hostSet map[string]bool

func (s hostSet) contains(host string) bool {
	for host != "" && !s[host] {
		_, host, _ = strings.Cut(host, ".")
	}
	return host != ""
}

var listedName = regexp.MustCompile(`^[a-z0-9_-]+(\.[a-z0-9_-]+)+$`)

// parseList parses the common block list formats: one name per line, a hosts file, or ||name^.
// Other lines are ignored.
func parseList(text string) hostSet {
	set := hostSet{}
	for line := range strings.Lines(strings.ToLower(text)) {
		words := strings.Fields(line)
		if i := slices.IndexFunc(words, func(w string) bool { return w[0] == '#' }); i >= 0 {
			words = words[:i]
		}
		if len(words) > 1 {
			if _, err := netip.ParseAddr(words[0]); err != nil {
				continue
			}
			words = words[1:]
		}
		for _, word := range words {
			if name := strings.Trim(word, "|^*."); listedName.MatchString(name) {
				set[name] = true
			}
		}
	}
	return set
}

type list struct {
	hosts hostSet
	read  time.Time
}

// LoadLists reloads a policy's list files when they change, and its URLs once a day. A list that
// cannot be read keeps its previous contents.
func (s *Server) LoadLists(ctx context.Context, p *Policy) (all error) {
	for name, source := range p.Lists {
		if old, known := s.lists.Load(source); known && old.(list).fresh(source) {
			continue
		}
		begun := time.Now()
		text, err := s.fetch(ctx, source)
		if hosts := parseList(text); err == nil && len(hosts) > 0 {
			s.lists.Store(source, list{hosts, begun})
			continue
		}
		all = errors.Join(all,
			fmt.Errorf("list %s: %w", name, cmp.Or(err, errors.New("the list has no host names"))))
	}
	return all
}

// ForgetLists frees the lists that p does not use.
func (s *Server) ForgetLists(p *Policy) {
	for source := range s.lists.Range {
		if !slices.Contains(slices.Collect(maps.Values(p.Lists)), source.(string)) {
			s.lists.Delete(source)
		}
	}
}

func (l list) fresh(source string) bool {
	if file, err := os.Stat(source); err == nil && file.ModTime().After(l.read) {
		return false
	}
	return time.Since(l.read) < listLife
}

func (s *Server) fetch(ctx context.Context, source string) (string, error) {
	body, err := s.open(ctx, source)
	if err != nil {
		return "", err
	}
	defer body.Close()
	text, err := io.ReadAll(io.LimitReader(body, maxListBytes+1))
	if len(text) > maxListBytes {
		return "", fmt.Errorf("the list is larger than %d MiB", maxListBytes>>20)
	}
	return string(textfile.Unmark(text)), err
}

func (s *Server) open(ctx context.Context, source string) (io.ReadCloser, error) {
	if strings.HasPrefix(source, "/") {
		return os.Open(source)
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, source, nil)
	if err != nil || r.Host == "" {
		return nil, errors.New("give a URL or an absolute path")
	}
	response, err := (&http.Client{Transport: s.trusted.transport, Timeout: listTimeout}).Do(r)
	if err != nil {
		return nil, errors.Unwrap(err) // without the URL, which may have a key
	}
	if response.StatusCode != http.StatusOK {
		response.Body.Close()
		return nil, fmt.Errorf("the list's server returned status %d", response.StatusCode)
	}
	return response.Body, nil
}
