package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"golang.org/x/net/publicsuffix"

	"trivet/dav/wire"
)

// Limits of one exchange.
const (
	maxAnswer    = 128 << 20
	maxElements  = 1_000_000
	maxRedirects = 5
	timeout      = 5 * time.Minute
)

var (
	errLogin = errors.New("the server refuses the user name or the password")
	// errAnswer marks the failure of a single request; later requests may still succeed.
	errAnswer = errors.New("the server's answer cannot be used")
)

// Source identifies an account on another server.
type Source struct {
	URL      string `json:"url"` // of the server, or of one collection
	User     string `json:"user"`
	Password string `json:"password"`
}

type client struct {
	Source
	start *url.URL
	http  http.Client
}

// entry is one resource in a multistatus response.
type entry struct {
	url        *url.URL
	properties *wire.Element // the properties that were found
}

func newClient(transport http.RoundTripper, from Source) (*client, error) {
	start, err := url.Parse(from.URL)
	if err != nil || start.Host == "" || start.User != nil {
		return nil, errors.New("give a URL like https://dav.example.org/, without the login")
	}
	// net/http would turn a redirected PROPFIND into a GET.
	byHand := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &client{from, start,
		http.Client{Transport: transport, CheckRedirect: byHand, Timeout: timeout}}, nil
}

// trusts reports whether the password may be sent to u: either the original origin, or HTTPS within
// the same registrable domain, which iCloud requires.
func (c *client) trusts(u *url.URL) bool {
	site := func(host string) string {
		domain, err := publicsuffix.EffectiveTLDPlusOne(host)
		if err != nil || net.ParseIP(host) != nil {
			return host
		}
		return domain
	}
	return u.Scheme == c.start.Scheme && u.Host == c.start.Host ||
		u.Scheme == "https" && site(u.Hostname()) == site(c.start.Hostname())
}

func (c *client) propfind(
	ctx context.Context, at *url.URL, depth string, names ...string,
) ([]entry, error) {
	var asked wire.XML
	for _, name := range names {
		asked += wire.Tag(name)
	}
	return c.ask(ctx, "PROPFIND", at, depth, wire.Document("D:propfind", wire.Tag("D:prop", asked)))
}

func (c *client) ask(
	ctx context.Context, method string, at *url.URL, depth, body string,
) ([]entry, error) {
	for range maxRedirects {
		if !c.trusts(at) {
			return nil, fmt.Errorf("the server points to %.200q; give that URL if you trust it", at)
		}
		request, err := http.NewRequestWithContext(ctx, method, at.String(),
			strings.NewReader(body))
		if err != nil {
			return nil, err
		}
		request.SetBasicAuth(c.User, c.Password)
		request.Header.Set("Content-Type", wire.ContentType)
		request.Header.Set("Depth", depth)
		response, err := c.http.Do(request)
		if err != nil {
			return nil, err
		}
		next, err := response.Location()
		if err != nil || response.StatusCode/100 != 3 {
			return readEntries(at, response)
		}
		response.Body.Close()
		at = next
	}
	return nil, errors.New("the server redirects too often")
}

func readEntries(base *url.URL, response *http.Response) (all []entry, _ error) {
	defer response.Body.Close()
	switch response.StatusCode {
	case http.StatusMultiStatus:
	case http.StatusUnauthorized:
		return nil, errLogin
	default:
		return nil, fmt.Errorf("%w: %.200q returned status %d", errAnswer, base,
			response.StatusCode)
	}
	data, err := io.ReadAll(io.LimitReader(response.Body, maxAnswer))
	if err != nil {
		return nil, err
	}
	answer, err := wire.Parse(strings.NewReader(strings.Map(xmlCharacter, string(data))),
		maxElements)
	if answer == nil {
		return nil, fmt.Errorf("%w: %w", errAnswer, cmp.Or(err, io.ErrUnexpectedEOF))
	}
	for _, r := range answer.All("D:response") {
		e := entry{properties: &wire.Element{}}
		for _, stat := range r.All("D:propstat") {
			if strings.Contains(stat.Find("D:status").Text(), " 200") {
				e.properties.Children = append(e.properties.Children, stat.All("D:prop", "*")...)
			}
		}
		if e.url, err = base.Parse(r.Find("D:href").Text()); err != nil {
			return nil, fmt.Errorf("%w: %w", errAnswer, err)
		}
		all = append(all, e)
	}
	return all, nil
}

// xmlCharacter drops the control characters that some servers copy from a card into their XML.
func xmlCharacter(r rune) rune {
	if r < ' ' && r != '\t' && r != '\n' && r != '\r' {
		return -1
	}
	return r
}
