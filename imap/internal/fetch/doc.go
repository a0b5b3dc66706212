// Package fetch answers the IMAP command FETCH. Envelopes and structures are copied as stored, and
// bodies are streamed; a message is parsed only to find a section.
package fetch
