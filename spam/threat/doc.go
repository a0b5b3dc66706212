// Package threat detects dangerous content in mail: executable files, macros, misleading links,
// impersonated senders and viruses. It reports findings as [spam.Reason] values.
//
//   - [Attachments] examines the content of attached files, whatever their names, including the
//     contents of archives.
//   - [Phishing] and [Personal] compare the author and the links with the hosted domains and with
//     the recipient's contacts ([Known]).
//   - [Clamd] and [Rspamd] call external scanners.
//
// Decoded bytes, archive entries, nesting and links are all limited. Content beyond a limit is
// skipped without an error.
package threat
