// Package remoteauth has what imports and scheduled fetching need to log in at another mail server:
// OAuth access tokens, and pinned certificates.
package remoteauth
