package oauth

import (
	"strings"
	"time"
)

// MCP is the scope of assistants. It opens only [MCPPath], and is never granted with another scope,
// so it is not in [Supported].
const MCP = "mcp"

// MCPPath is the path of the Model Context Protocol.
const MCPPath = "/mcp"

// AssistantClient names the public client that stands for all assistants. It exists while they are allowed.
const AssistantClient = "_assistant"

// IsMCP reports whether a resource indicator has the path [MCPPath].
func IsMCP(resource string) bool { return strings.TrimSuffix(parse(resource).Path, "/") == MCPPath }

// HostOfRedirect returns the host of a valid https redirect URI, or "".
func HostOfRedirect(uri string) string {
	u := parse(uri)
	// A browser would decode a host with escapes, which can then resemble another.
	if u.Scheme != "https" || !strings.HasPrefix(uri, "https://"+u.Host) {
		return ""
	}
	return u.Hostname()
}

// ConsentWindow is how long after a login its user can authorize a device. Like an app password, a
// device outlasts the session, so a browser left open must not be enough.
const ConsentWindow = 10 * time.Minute

// Consent holds the data of a consent page.
type Consent struct {
	Program    string
	Unverified bool     // the program has named itself
	Host       string   // the host that gets the code; empty for the user's own device
	Scopes     []string // short names
	Hint       string   // the address that the program expects, if it is not the visitor's
	Login      string   // URL of the login form
	Limit      int      // the limit of devices, if the account has reached it
	Problem    string   // a key of the catalogue
}
