// Package message parses RFC 5322 / MIME messages: their structure, header fields and readable text.
// It computes offsets and summaries only; other packages store the bytes and serve them exactly as received.
//
// The main types are:
//
//   - [Scanner] is an io.Writer that scans a message in one pass, in pieces of any size, while it is stored. It
//     keeps the header of the part it is in, a stack of open parts, and up to two short samples of text; nothing in the
//     content makes it fail, grow without bound, or slow down.
//   - [Message] is the result: size, [Envelope], the tree of parts, sent date, preview.
//   - [Part] is one node of that tree, with absolute byte offsets. [Part.Find] and [Part.Span] turn an IMAP section
//     (RFC 9051, 6.4.5) into a byte range; [Part.AppendBodyStructure] writes BODY and BODYSTRUCTURE.
//   - [Envelope] holds the raw, still encoded header text of the IMAP ENVELOPE; [Envelope.AppendIMAP] writes the form
//     that is stored once and copied into every FETCH, [ParseEnvelope] reads it back for SEARCH.
//
// [Message.AppendStructure] and [ParseStructure] are the stored form of the tree.
//
// # Lines, headers and parts
//
// A line ends with LF; a CR before it belongs to the line end, a bare CR is content. A header ends at the first empty
// line, or, inside a multipart, at a boundary; a line in it without a colon (an mbox "From " line, stray text) is kept
// as bytes and otherwise ignored. A continuation belongs to the line above it. The line end before a boundary belongs to
// the boundary (RFC 2046, 5.1.1), so a part's Lines counts the line ends that are inside its body.
//
// # Decisions on malformed mail
//
// Each was compared with Dovecot 2.3.19 and follows it unless a reason is given.
//
//   - A multipart without a boundary parameter, or whose boundary does not occur, is read by the boundary that its parts
//     use: the first line of the form "--boundary" ahead of a Content-* field. If there is none either, its whole body is
//     one text/plain part (Dovecot shows an empty one). An empty boundary counts as none (Dovecot splits at every line
//     that starts with "--", which would cut signatures). Structures stored by older releases have the empty part: a
//     message keeps the parts that clients were told of.
//   - A line starting with "--" and a boundary delimits even if more follows (RFC 2046, 5.1.1); of several open
//     boundaries that fit, the longest wins, and of equal ones the innermost. After its closing delimiter a boundary no
//     longer counts. A missing closing delimiter is tolerated.
//   - A multipart or message beyond [MaxDepth] is one application/octet-stream leaf; the part that would exceed
//     [MaxParts] is an opaque application/octet-stream leaf that extends to the end of the message.
//   - A Content-Type that cannot be read is text/plain (RFC 2045, 5.2; Dovecot answers with empty strings). Of several
//     Content-* fields of one name the first counts.
//   - A part cut off by an outer boundary ends before that boundary's line end, also if its own last line is a delimiter or
//     part of a header (Dovecot then counts two bytes and a line more in an enclosing message/rfc822).
//   - Types, encodings, disposition types and parameter names are lower case (Dovecot keeps the sender's case; IMAP
//     compares them without case). Values are kept as sent. A text part without charset is announced as us-ascii.
//   - A file name without quotes may have spaces (Dovecot ends it at the first).
//   - RFC 2231 parameters stay encoded: continuations are joined, in order, to one "name*" (or "name", where no segment
//     was encoded). [Params.Get] decodes.
//   - message/rfc822 and message/global are always read as a message, even when a transfer encoding was declared, as
//     their BODYSTRUCTURE must have an envelope (Dovecot knows only rfc822; RFC 9051 requires both).
//   - Repeated Date, Subject, Message-ID, In-Reply-To: the last counts, the one a DKIM signature covers first. Repeated
//     address fields are one list.
//   - An address without a domain has the host "" and one without a local part the mailbox "" (Dovecot invents
//     MISSING_DOMAIN and MISSING_MAILBOX, which then can be found by SEARCH). NIL stays reserved for groups.
//   - Strings with 8-bit bytes go out as literals, valid for IMAP4rev1 and rev2 clients alike, with the bytes as
//     received; NUL is dropped; a fold becomes one space.
package message
