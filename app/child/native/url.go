package native

import (
	"encoding/hex"

	"github.com/nlnwa/whatwg-url/url"
)

var setters = map[string]func(*url.Url, string){
	"protocol": (*url.Url).SetProtocol, "username": (*url.Url).SetUsername,
	"password": (*url.Url).SetPassword, "host": (*url.Url).SetHost,
	"hostname": (*url.Url).SetHostname, "port": (*url.Url).SetPort,
	"pathname": (*url.Url).SetPathname, "search": (*url.Url).SetSearch,
	"hash": (*url.Url).SetHash,
}

// components returns a URL's components in the order that url.js expects.
func components(u *url.Url) []any {
	return []any{u.Href(false), u.Protocol(), u.Username(), u.Password(), u.Host(), u.Hostname(),
		u.Port(), u.Pathname(), u.Search(), u.Hash()}
}

// parseURL(...urls) resolves the second URL against the first. It returns nil for an invalid URL.
func parseURL(a Args) (result any, _ error) {
	u, err := url.Parse(a.String(0))
	if err == nil && len(a) > 1 {
		u, err = u.Parse(a.String(1))
	}
	if err == nil {
		result = components(u)
	}
	return result, nil
}

// setURL(url, component, value) returns the changed URL.
func setURL(a Args) (any, error) {
	u, err := url.Parse(a.String(0))
	set := setters[a.String(1)]
	if err != nil || set == nil {
		return nil, err
	}
	set(u, a.String(2))
	return components(u), nil
}

// unescape(text) undoes percent-encoding, and leaves a stray percent sign.
func unescape(a Args) (any, error) {
	var data []byte
	for rest := a.Bytes(0); len(rest) > 0; rest = rest[1:] {
		if rest[0] == '%' && len(rest) > 2 {
			if longer, err := hex.AppendDecode(data, rest[1:3]); err == nil {
				data, rest = longer, rest[2:]
				continue
			}
		}
		data = append(data, rest[0])
	}
	text, _, err := toUTF8("utf-8", data, true)
	return string(text), err
}
