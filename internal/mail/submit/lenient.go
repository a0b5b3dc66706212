package submit

import (
	"strings"

	"trivet/internal/base/lazyregexp"
	"trivet/storage/message"
)

// endHeaderAtText starts the body of a user's message at the first line that is no header field.
// Scripts leave out the empty line, or the whole header.
func (m *Message) endHeaderAtText() {
	end := len(filePrefix.Find(m.header))
	for f := range message.Fields(m.header[end:]) {
		if !isFieldName(f.Name) {
			break
		}
		end += len(f.Raw)
	}

	// Later fields show a damaged header instead, whose blind copies must not become text.
	if end < len(m.header) && !laterField.Match(m.header[end:]) {
		m.header = m.header[:end:end]
		m.bodyOffset = int64(end)
	}
}

var laterField = lazyregexp.New(`(?im)^\s*((resent-)?(from|to|b?cc)|subject|content-[a-z-]+)\s*:`)

// loginAuthor matches a From that has a login name in place of an address, as cron writes it.
var loginAuthor = lazyregexp.New(`(?im)^From:[ \t]*(?:([\w.-]+)|[\w.-]+ \(([\w .-]+)\)|([\w .-]+?) <[\w.-]+>)\r\n(\S|\z)`)

// qualifyAuthor puts the user's address in place of a login name in From, such as "root". It keeps
// the display name, or else uses the login name as one.
func qualifyAuthor(header []byte, address string) []byte {
	if value, _ := message.FindHeader(header, "From"); strings.Contains(value, "@") {
		return header
	}

	quoted := strings.ReplaceAll(address, "$", "$$")
	return []byte(loginAuthor.ReplaceAllString(string(header), `From: "$1$2$3" <`+quoted+">\r\n$4"))
}
