// Package wire implements the syntax of IMAP (RFC 3501, RFC 9051, RFC 7888), without its semantics.
//
// The main types are:
//
//   - Reader finds the end of each command. A line that ends in "{n}", "{n+}" or "~{n}" is followed
//     by a literal of n bytes and another line. Framing depends only on line endings, not on a
//     command's grammar, so a refused literal can never be executed as commands (Reader.Finish).
//   - Decoder reads tokens from the current line and requests a literal only when the grammar
//     reaches it. Its first error is sticky, so a handler decodes everything and then calls End.
//   - Writer buffers responses in pooled memory until the session flushes it.
//   - Set, Section and Partial are the parsed values.
//
// Limits bounds all input. The package knows nothing of sessions, mailboxes or time.
package wire
