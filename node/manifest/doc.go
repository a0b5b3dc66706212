// Package manifest represents the replicated settings as one TOML document, for 'trivet settings'.
// It exports the document from the store, and applies one by turning the differences into the
// operations that commands use.
package manifest
