// Package identity stores the links to external identity systems: domains' identity providers, each
// account's identity there, the clients of Trivet's own OpenID provider, and provisioning tokens.
//
// It writes only its own tables and treats provider settings as opaque.
package identity
