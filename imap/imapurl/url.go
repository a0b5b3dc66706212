package imapurl

import (
	"net/url"
	"strconv"
	"strings"

	"trivet/imap/wire"
)

// URL is a URL of RFC 5092 without its server:
// "/INBOX;UIDVALIDITY=7/;UID=20/;SECTION=1.2;PARTIAL=0.1000".
type URL struct {
	Mailbox     string
	UIDValidity uint32 // 0: any
	UID         uint32
	Section     wire.Section
	Partial     wire.Partial
}

// Parse parses a URL without a server part. text must satisfy [IsText].
func Parse(text string) (u URL, ok bool) {
	text, ok = strings.CutPrefix(text, "/")
	if !ok {
		return u, false
	}
	mailbox, rest, ok := cutFold(text, "/;UID=")
	if !ok {
		return u, false
	}
	if name, validity, given := cutFold(mailbox, ";UIDVALIDITY="); given {
		n, err := strconv.ParseUint(validity, 10, 32)
		if err != nil {
			return u, false
		}
		mailbox, u.UIDValidity = name, uint32(n)
	}
	var err error
	if u.Mailbox, err = url.PathUnescape(mailbox); err != nil {
		return u, false
	}
	rest, partial, hasPartial := cutFold(rest, ";PARTIAL=")
	uid, section, hasSection := cutFold(strings.TrimSuffix(rest, "/"), "/;SECTION=")
	n, err := strconv.ParseUint(uid, 10, 32)
	if err != nil {
		return u, false
	}
	u.UID = uint32(n)
	if hasSection {
		if section, err = url.PathUnescape(strings.TrimSuffix(section, "/")); err != nil {
			return u, false
		}
		d := wire.NewDecoder([]byte("[" + section + "]"))
		u.Section = d.Section()
		if d.End() != nil {
			return u, false
		}
	}
	return u, !hasPartial || u.readPartial(partial)
}

func (u *URL) readPartial(text string) bool {
	offset, length, limited := strings.Cut(text, ".")
	if !limited {
		length = "4294967295"
	}
	d := wire.NewDecoder([]byte("<" + offset + "." + length + ">"))
	u.Partial = d.Partial()
	return d.End() == nil
}

// cutFold cuts s around the last case-insensitive occurrence of sep.
func cutFold(s, sep string) (before, after string, found bool) {
	i := strings.LastIndex(strings.ToUpper(s), sep)
	if i < 0 {
		return s, "", false
	}
	return s[:i], s[i+len(sep):], true
}

// IsText reports whether text consists only of printable ASCII.
func IsText(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r >= 0x7f })
}
