// Package sso implements both sides of OpenID Connect on the web: login through a domain's provider
// (login.go), and Trivet as the provider for other programs (authorize.go, token.go).
//
// It reads clients, and writes only authorization codes and, through the shell, sessions.
package sso
