package mailfile

import (
	"strconv"
	"strings"

	"trivet/storage/message"
)

// Meta holds the flags and labels that another program stored for a message.
type Meta struct {
	Flags    []string // IMAP flags and keywords
	Folders  []string // folders from the message's labels; if empty, the file determines the folder
	Expunged bool     // deleted, but still in the uncompacted file
	// Unrecognized reports that the message has labels but no known Gmail system label.
	Unrecognized bool
}

const (
	seen      = `\Seen`
	answered  = `\Answered`
	flagged   = `\Flagged`
	deleted   = `\Deleted`
	draft     = `\Draft`
	forwarded = "$Forwarded"
)

// maxField is the number of bytes read from a header field with flags or labels.
const maxField = 16 << 10

// metaOf parses the header fields in which mail programs store state. If several programs left
// fields, it uses those of the program that wrote the "From " line.
func metaOf(from string, header []byte) (m Meta, truncated bool) {
	field := func(name string) string {
		value, _ := message.FindHeader(header, name)
		truncated = truncated || len(value) > maxField
		return value[:min(len(value), maxField)]
	}
	status, mozilla, labels := field("Status"), field("X-Mozilla-Status"), field("X-Gmail-Labels")
	thunderbird := strings.HasPrefix(from, "From - ") || bareLine.MatchString(from)
	switch {
	case labels != "" && (strings.Contains(from, "@xxx ") || status+mozilla == ""):
		m, tooMany := gmailMeta(labels)
		return m, truncated || tooMany
	case mozilla != "" && (thunderbird || status == ""):
		m = mozillaMeta(mozilla, field("X-Mozilla-Status2"), field("X-Mozilla-Keys"))
		return m, truncated
	}
	for _, letter := range status + field("X-Status") {
		if flag := statusLetters[letter]; flag != "" {
			m.Flags = append(m.Flags, flag)
		}
	}
	m.Flags = append(m.Flags, strings.Fields(strings.ReplaceAll(field("X-Keywords"), ",", " "))...)
	return m, truncated
}

var statusLetters = map[rune]string{
	'R': seen, 'A': answered, 'F': flagged, 'D': deleted, 'T': draft,
}

// Flags indexed by bit number.
var (
	mozillaBits = []string{0: seen, 1: answered, 2: flagged, 12: forwarded, 21: deleted}
	appleBits   = []string{0: seen, 1: deleted, 2: answered, 4: flagged, 6: draft, 8: forwarded}
)

func flagsOf(bits uint64, names []string) (flags []string) {
	for i, name := range names {
		if name != "" && bits>>i&1 != 0 {
			flags = append(flags, name)
		}
	}
	return flags
}

func mozillaMeta(status, status2, keys string) Meta {
	const expunged = 1 << 3
	var bits uint64
	for _, text := range []string{status, status2} {
		if n, err := strconv.ParseUint(text, 16, 32); err == nil {
			bits |= n
		}
	}
	flags := append(flagsOf(bits, mozillaBits), strings.Fields(keys)...)
	return Meta{Flags: flags, Expunged: bits&expunged != 0}
}
