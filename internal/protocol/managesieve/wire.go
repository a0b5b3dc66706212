package managesieve

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"trivet/internal/protocol/mailconn"
)

const (
	maxWords  = 3    // a command and its arguments
	maxQuoted = 1024 // bytes of a quoted string in a response (RFC 5804 section 4)
	// skipFactor says how many times the limit of a literal is read and discarded to keep the
	// connection. Clients send a literal without waiting for the server.
	skipFactor = 16
)

// word is an atom, such as a command's name or a number, or else a quoted string or a literal.
type word struct {
	text string
	atom bool
}

var (
	// literalMark also matches {N}, which clients of the protocol's drafts send in place of {N+}.
	literalMark = regexp.MustCompile(`\{([0-9]+)\+?\}$`)
	firstWord   = regexp.MustCompile(`^(?:([A-Za-z0-9]+)|"((?:[^"\\\x00\r]|\\["\\])*)")(?: +|$)`)

	escaper   = strings.NewReplacer(`\`, `\\`, `"`, `\"`)
	unescaper = strings.NewReplacer(`\\`, `\`, `\"`, `"`)
)

// readWords reads a command or a SASL response, whose literals may have limit bytes each. Unless a
// refusal is final, it has read the whole command, so that no line of a script is taken for one.
func readWords(r *bufio.Reader, limit int64) ([]word, error) {
	var words []word
	var refused error
	for range maxWords {
		line, err := mailconn.ReadLine(r)
		if err != nil {
			return nil, err
		}
		line, size, hasLiteral := cutLiteral(line)
		words, err = appendWords(words, line)
		refused = cmp.Or(refused, err)
		switch {
		case !hasLiteral:
			return words, refused
		case size > skipFactor*limit:
			return nil, tooLarge(limit, true)
		case size > limit:
			refused = tooLarge(limit, false)
			_, err = io.CopyN(io.Discard, r, size)
		default:
			var text strings.Builder
			_, err = io.CopyN(&text, r, size)
			words = append(words, word{text: text.String()})
		}
		if err != nil {
			return nil, err
		}
	}
	return nil, &mailconn.Refusal{Text: "Too many literals", Bad: true, Final: true}
}

func tooLarge(limit int64, final bool) error {
	return &mailconn.Refusal{Code: codeMaxSize, Bad: true, Final: final,
		Text: fmt.Sprintf("The script or string is larger than %d bytes", limit)}
}

// cutLiteral removes the announcement of a literal from the end of a line.
func cutLiteral(line string) (before string, size int64, found bool) {
	mark := literalMark.FindStringSubmatch(line)
	if mark == nil {
		return line, 0, false
	}
	size, _ = strconv.ParseInt(mark[1], 10, 64) // an overflow gives the largest number
	return strings.TrimSuffix(line, mark[0]), size, true
}

func appendWords(words []word, line string) ([]word, error) {
	for line = strings.TrimLeft(line, " "); line != ""; {
		match := firstWord.FindStringSubmatch(line)
		switch {
		case match == nil:
			return nil, mailconn.Bad("Syntax error: expected a word, a quoted string or a literal")
		case len(words) >= maxWords:
			return nil, mailconn.Bad("Too many arguments")
		case match[1] != "":
			words = append(words, word{text: match[1], atom: true})
		default:
			words = append(words, word{text: unescaper.Replace(match[2])})
		}
		line = line[len(match[0]):]
	}
	return words, nil
}

// quote returns text as a quoted string if it can be one, and else as a literal.
func quote(text string) string {
	escaped := escaper.Replace(text)
	if len(escaped) > maxQuoted || strings.ContainsAny(text, "\x00\r\n") || !utf8.ValidString(text) {
		return literal(text)
	}
	return `"` + escaped + `"`
}

func literal(text string) string { return fmt.Sprintf("{%d}\r\n%s", len(text), text) }

func formatRefusal(r *mailconn.Refusal) string {
	status := "NO"
	if r.Final {
		status = "BYE"
	}
	if r.Code != "" {
		status += " (" + r.Code + ")"
	}
	return status + " " + quote(r.Text) + "\r\n"
}
