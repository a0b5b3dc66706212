package oauth

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"trivet/internal/base/printable"
)

// OpenClient names the public client that stands for all programs which no administrator has
// registered. No administrator's client can begin with an underscore.
const OpenClient = "_open"

// Limits of a registration.
const (
	MaxName     = 64   // characters in the name of a program or device
	maxClientID = 2048 // bytes
)

// ErrRedirect refuses a registration whose codes could leave the user's device. Only those for [MCP] may.
var ErrRedirect = errors.New("give redirect_uris on loopback, such as http://127.0.0.1/callback, " +
	"or with a private scheme, such as com.example.mail:/callback; where assistants are allowed, they may use https")

// Registration is a program's description of itself (RFC 7591). It is encoded in the client ID, so
// anonymous requests store nothing. The ID needs no signature: anybody may register any valid
// description, and [ParseClientID] validates it again.
type Registration struct {
	Name      string   `json:"client_name,omitempty"`
	Redirects []string `json:"redirect_uris"`
	Scope     string   `json:"scope,omitempty"` // empty: any
}

// ValidName reports whether a text is safe to show as the name of a program or device.
func ValidName(name string) bool {
	return utf8.RuneCountInString(name) <= MaxName && printable.IsLine(name) &&
		!strings.ContainsFunc(name, func(r rune) bool { return unicode.Is(unicode.Bidi_Control, r) })
}

// ClientID validates the registration and returns its ID.
func (r Registration) ClientID() (string, error) {
	remote := func(uri string) bool { return !Native(uri) && (r.Scope != MCP || HostOfRedirect(uri) == "") }
	data, err := json.Marshal(r)
	id := OpenClient + "." + base64.RawURLEncoding.EncodeToString(data)
	switch {
	case len(r.Redirects) == 0 || slices.ContainsFunc(r.Redirects, remote):
		return "", ErrRedirect
	case !ValidName(r.Name):
		return "", fmt.Errorf("client_name may have at most %d printable characters", MaxName)
	case len(id) > maxClientID:
		return "", errors.New("client_name, redirect_uris and scope exceed 1500 bytes together")
	}
	return id, err
}

// ParseClientID returns the registration of an ID that [Registration.ClientID] has returned.
func ParseClientID(id string) (Registration, bool) {
	var r Registration
	data, err := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(id, OpenClient+"."))
	if err != nil || json.Unmarshal(data, &r) != nil {
		return Registration{}, false
	}
	if again, err := r.ClientID(); err != nil || again != id {
		return Registration{}, false
	}
	return r, true
}

// ClientName returns the name of the stored client to which a client ID belongs.
func ClientName(id string) string {
	if _, ok := ParseClientID(id); ok {
		return OpenClient
	}
	return id
}
