package harness

import (
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
)

// DAVAnswer is that to one request; status 0: there was none.
type DAVAnswer struct {
	Status int
	Header http.Header
	Body   string
}

// DAVAsk sends a request, with header fields written as "Name: value".
func DAVAsk(via http.RoundTripper, user, method, url, body string, fields ...string) DAVAnswer {
	request, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		return DAVAnswer{Body: err.Error()}
	}
	if name, secret, own := strings.Cut(user, ":"); own {
		request.SetBasicAuth(name, secret)
	} else if user != "" {
		request.SetBasicAuth(user, Password)
	}
	for _, field := range fields {
		name, value, _ := strings.Cut(field, ": ")
		request.Header.Add(name, value)
		if name == "Host" {
			request.Host = value
		}
	}
	response, err := via.RoundTrip(request)
	if err != nil {
		return DAVAnswer{Body: err.Error()}
	}
	defer response.Body.Close()
	data, err := io.ReadAll(response.Body)
	if err != nil {
		return DAVAnswer{Body: err.Error()}
	}
	return DAVAnswer{response.StatusCode, response.Header, string(data)}
}

func DAVHas[T string | []byte](t *testing.T, got T, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(string(got), text) {
			t.Errorf("no %q in %s", text, got)
		}
	}
}

const (
	DAVAnn      = "ann@" + Domain
	DAVCalendar = "/dav/calendars/" + DAVAnn + "/calendar/"
)

func DAVEvent(uid string, lines ...string) string {
	return "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:test\r\nBEGIN:VEVENT\r\nUID:" + uid +
		"\r\nDTSTAMP:20260101T000000Z\r\n" + strings.Join(lines, "\r\n") +
		"\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n"
}

func DAVSync(token string) string {
	return `<sync-collection xmlns="DAV:"><sync-token>` + token +
		"</sync-token><sync-level>1</sync-level><prop><getetag/></prop></sync-collection>"
}

var DAVToken = regexp.MustCompile(`sync-token>([^<]+)<`)
