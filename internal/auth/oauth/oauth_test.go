package oauth

import (
	"encoding/base64"
	"strings"
	"testing"
)

func TestNative(t *testing.T) {
	for want, uris := range map[bool][]string{
		true: {"http://127.0.0.1", "http://[::1]:5000/cb?a=b", "http://localhost:1/",
			"com.example.mail:/cb", "com.example.mail://oauth/cb"},
		false: {"", "/cb", "//a.example/", "https://a.example/", "http://127.0.0.1.a.example/",
			"http://127.0.0.1@a.example/", `http://a.example\@127.0.0.1/`, "http://127.0.0.1/#",
			"http://127.0.0.1/%2e%2e/x", "http://127.0.0.1/a b", "javascript:a.b", "mail:/cb",
			"web+a.b:/cb", "urn:ietf:wg:oauth:2.0:oob"},
	} {
		for _, uri := range uris {
			if Native(uri) != want {
				t.Errorf("%q: want %t", uri, want)
			}
		}
	}
}

func TestSameLoopback(t *testing.T) {
	for uri, want := range map[string]bool{
		"http://127.0.0.1:5000/": true, "http://127.0.0.1:5000": true, "http://127.0.0.1/": true,
		"http://127.0.0.1:1/x": false, "http://127.0.0.1:1/?x": false, "http://localhost:1/": false,
		"https://127.0.0.1:1/": false, "http://127.0.0.1:1@a.example/": false,
	} {
		if SameLoopback("http://127.0.0.1:1/", uri) != want {
			t.Errorf("%q: want %t", uri, want)
		}
	}
}

func TestResourceHost(t *testing.T) {
	for resource, want := range map[string]string{
		"imaps://A.example:993": "a.example", "smtp:a.example": "a.example", "a.example": "a.example",
		"a.example:993": "a.example", "imap:a.example:993": "a.example", "https://[::1]/dav/": "::1",
		"imap://a.example@b.example": "b.example", "https://b.example/a.example": "b.example",
		"https://a.example/#x": "", "/dav/": "", "": "",
	} {
		if got := ResourceHost(resource); got != want {
			t.Errorf("%q: %q, want %q", resource, got, want)
		}
	}
}

func TestWithin(t *testing.T) {
	asked := "sql calendars calendars contacts " + URN + "openid " + URN + Mail
	if got := Within(asked, "openid mail "+URN+Calendars); got != "calendars "+URN+Mail {
		t.Error(got)
	}
}

// A program can write its client ID itself, so no ID may get around the rules of registration.
func FuzzParseClientID(f *testing.F) {
	f.Add(`{"client_name":"Mail","redirect_uris":["http://127.0.0.1/"]}`)
	f.Add(`{"client_name":"a\nb","redirect_uris":["http://127.0.0.1/"]}`)
	f.Add(`{"redirect_uris":["a.b:/","https://a.example/"]}`)
	f.Add(`{"redirect_uris":["a.b:/` + strings.Repeat("x", maxClientID) + `"]}`)
	f.Fuzz(func(t *testing.T, document string) {
		id := OpenClient + "." + base64.RawURLEncoding.EncodeToString([]byte(document))
		r, _ := ParseClientID(id)
		for _, uri := range r.Redirects {
			if !Native(uri) || !ValidName(r.Name) || len(id) > maxClientID {
				t.Errorf("accepted %s", document)
			}
		}
	})
}
