package mailfile

import (
	"bytes"
	"errors"
	"strconv"
	"time"

	"trivet/internal/base/lazyregexp"
)

var (
	emlxLength = lazyregexp.New(`^(\d{1,10}) *\n`)
	emlxNumber = lazyregexp.New(
		`<key>(flags|date-received)</key>\s*<(?:integer|real)>(\d{1,18})`)
	mailField = lazyregexp.New(`(?i)(?:^|[\r\n])(?:from|to|subject|received|message-id):`)
)

// IsSingle reports whether a file that begins with head is a message: .eml, .emlx or one of MH.
func IsSingle(head []byte) bool {
	head = trimLead(head[len(emlxLength.Find(head)):])
	return fieldLine.Match(head) && mailField.Match(head)
}

// ReadSingle parses a file that holds one message. In Apple Mail's .emlx, a length precedes the
// message and a property list follows it.
func ReadSingle(file []byte) (m Message, err error) {
	var plist, from []byte
	if match := emlxLength.FindSubmatch(file); match != nil {
		n, err := strconv.Atoi(string(match[1]))
		if file = file[len(match[0]):]; err != nil || n > len(file) {
			return m, errors.New("the file is shorter than its first line says")
		}
		file, plist = file[:n], file[n:]
	}
	if file = trimLead(file); endsLinesWithCR(file) {
		file = bytes.ReplaceAll(file, []byte("\r"), []byte("\n"))
	}
	if hasFrom(file) {
		from, file, _ = bytes.Cut(file, []byte("\n"))
	}
	m.Octets = CRLF(file)
	m.describe(string(from))
	for _, match := range emlxNumber.FindAllSubmatch(plist, 2) {
		n, _ := strconv.ParseInt(string(match[2]), 10, 64) // 18 digits fit
		if string(match[1]) == "flags" {
			m.Meta = Meta{Flags: flagsOf(uint64(n), appleBits)}
		} else if n > 0 && n < 1<<33 {
			m.Date = time.Unix(n, 0).UTC()
		}
	}
	return m, nil
}

// CRLF converts bare line feeds to CRLF, which IMAP sizes and signatures require.
func CRLF(text []byte) []byte {
	out := make([]byte, 0, len(text)+len(text)/30)
	for line := range bytes.Lines(text) {
		if rest, ok := bytes.CutSuffix(line, []byte("\n")); ok {
			out = append(append(out, bytes.TrimSuffix(rest, []byte("\r"))...), "\r\n"...)
		} else {
			out = append(out, line...)
		}
	}
	return out
}
