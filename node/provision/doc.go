// Package provision implements the HTTP API for accounts, aliases and domains. An endpoint consists
// of a command's [control.Spec], a role, and the names in the request that a token must be allowed
// to access. The routes and the OpenAPI document are both generated from the list of endpoints.
package provision
