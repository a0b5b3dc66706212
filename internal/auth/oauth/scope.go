// Package oauth holds the rules of the OAuth profile for open public clients
// (draft-ietf-mailmaint-oauth-public): scopes, redirect URIs and self-registration. It is pure.
package oauth

import (
	"slices"
	"strings"
)

// The scopes that open a user's data. Each has a second name, with the prefix [URN].
const (
	Mail      = "mail" // IMAP, JMAP, SMTP, POP3 and ManageSieve
	Calendars = "calendars"
	Contacts  = "contacts"
)

// The scopes that ask for an ID token and for a refresh token.
const (
	OpenID  = "openid"
	Offline = "offline_access"
)

// URN is the prefix of the profile's scope names.
const URN = "urn:ietf:params:oauth:scope:"

// AllData asks for mail, calendars and contacts.
const AllData = URN + Mail + " " + URN + Calendars + " " + URN + Contacts

// Supported lists all scopes.
const Supported = "openid email profile groups mail calendars contacts offline_access " + AllData

// Has reports whether a space-separated list has a scope under either of its names.
func Has(list, scope string) bool {
	return slices.ContainsFunc(strings.Fields(list), func(s string) bool {
		return strings.TrimPrefix(s, URN) == strings.TrimPrefix(scope, URN)
	})
}

// Data returns the short names of the scopes in a list that open a user's data.
func Data(list string) []string {
	return slices.DeleteFunc([]string{Mail, Calendars, Contacts},
		func(s string) bool { return !Has(list, s) })
}

// Opens returns the short names of what a device with a scope can use: its [Data], or else [MCP].
func Opens(scope string) []string {
	if Has(scope, MCP) {
		return []string{MCP}
	}
	return Data(scope)
}

// Within returns the supported scopes of a list that allowed has too, without duplicates. They keep
// their names, because clients compare the granted scopes with those they asked for.
func Within(list, allowed string) string {
	asked := strings.Fields(list)
	return strings.Join(slices.DeleteFunc(strings.Fields(Supported),
		func(s string) bool { return !slices.Contains(asked, s) || !Has(allowed, s) }), " ")
}
