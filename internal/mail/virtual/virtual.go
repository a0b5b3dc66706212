// Package virtual reads the text of Postfix's virtual(5) and aliases(5) tables.
package virtual

import (
	"bufio"
	"io"
	"strings"

	"trivet/format/textfile"
	"trivet/internal/base/lazyregexp"
)

// Entry is a logical line: a pattern, and where its mail goes. Both are as written.
type Entry struct {
	Line    int // where it begins
	Key     string
	Targets []string
	Colon   bool // the line has the form "NAME: TARGETS" of /etc/aliases, so Key is no domain
	// Senders is the value of a last word such as "senders=local", by which a switch marks a closed address.
	Senders string
}

var (
	// aliasName matches the beginning of a line of /etc/aliases.
	aliasName = lazyregexp.New(`^([^\s:,"/|]+)\s*:`)
	// word matches an address, or a quoted text or a command with its spaces: in "|/bin/list post", post is nobody.
	word = lazyregexp.New(`\|[^,]*|(?:"[^"]*"|[^\s\p{Z},])+`)
)

// maxLine is the length in bytes above which a file is no such table.
const maxLine = 1 << 20

// Read returns the entries of a table. A line that begins with white space continues the one before it.
func Read(file io.Reader, charset string) (entries []Entry, _ error) {
	text, err := textfile.NewReader(file, charset)
	if err != nil {
		return nil, err
	}

	lines := bufio.NewScanner(text)
	lines.Buffer(nil, maxLine)
	for n := 1; lines.Scan(); n++ {
		line := lines.Text()
		if trimmed := strings.TrimSpace(line); trimmed == "" || trimmed[0] == '#' {
			continue
		}

		if name := aliasName.FindStringSubmatch(line); name != nil {
			entries = append(entries, Entry{Line: n, Key: name[1], Targets: word.FindAllString(line[len(name[0]):], -1), Colon: true})
			continue
		}

		words := word.FindAllString(line, -1)
		switch continues := line[0] == ' ' || line[0] == '\t'; {
		case len(words) == 0:
		case continues && len(entries) > 0:
			last := &entries[len(entries)-1]
			last.Targets = append(last.Targets, words...)
		default:
			entries = append(entries, Entry{Line: n, Key: words[0], Targets: words[1:]})
		}
	}

	for i := range entries {
		entries[i].takeSenders()
	}
	return entries, lines.Err()
}

func (e *Entry) takeSenders() {
	if len(e.Targets) == 0 {
		return
	}

	last := len(e.Targets) - 1
	if senders, ok := strings.CutPrefix(e.Targets[last], "senders="); ok && !strings.Contains(senders, "@") {
		e.Targets, e.Senders = e.Targets[:last], senders
	}
}
