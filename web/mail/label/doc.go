// Package label maps label names to IMAP keywords, so that mail programs see them. A space becomes
// an underscore, and non-ASCII text becomes modified UTF-7. The package does no I/O.
package label
