package queue

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/mail/bounce"
)

// reply is an SMTP reply (RFC 5321 section 4.2).
type reply struct {
	code      int            // 200 to 599
	enhanced  string         // RFC 3463: "5.1.1"; empty: none
	lines     []string       // text without the basic and enhanced codes
	transient bool           // a 5xx reply that is treated as temporary; see isTransient
	command   bounce.Command // that it answers; empty outside a transaction
}

// Errors for malformed replies. Both end the connection.
var (
	errReplySyntax = errors.New("malformed SMTP reply")
	errReplyLong   = errors.New("the reply is too long")
)

// readReply reads one reply, which may have several lines. The code of the last one counts.
func readReply(r *bufio.Reader) (reply, error) {
	var out reply
	for len(out.lines) < maxReplyLines {
		line, err := readLine(r)
		if err != nil {
			return out, err
		}

		code, rest, more, err := splitReply(line)
		if err != nil && out.code == 0 {
			return out, err
		}
		if err != nil { // a line break inside the text
			out.lines = append(out.lines, line)
			continue
		}

		out.code = code
		out.lines = append(out.lines, rest)
		if !more {
			out.enhanced = out.takeEnhanced()
			return out, nil
		}
	}
	return out, errReplyLong
}

// readLine reads a line and strips its line ending.
func readLine(r *bufio.Reader) (string, error) {
	var line []byte
	for {
		piece, err := r.ReadSlice('\n')
		line = append(line, piece...)
		if len(line) > maxReplyLine {
			return "", errReplyLong
		}

		switch {
		case err == nil:
			return strings.TrimRight(string(line), "\r\n"), nil
		case errors.Is(err, bufio.ErrBufferFull):
		case errors.Is(err, io.EOF) && len(line) > 0:
			return "", io.ErrUnexpectedEOF
		default:
			return "", err
		}
	}
}

// splitReply parses one line of a reply. more reports whether further lines follow.
func splitReply(line string) (code int, rest string, more bool, err error) {
	if len(line) < 3 {
		return 0, "", false, errReplySyntax
	}

	code, err = strconv.Atoi(line[:3])
	if err != nil || code < 200 || code > 599 {
		return 0, "", false, errReplySyntax
	}

	switch {
	case len(line) == 3:
		return code, "", false, nil
	case line[3] == '-':
		return code, line[4:], true, nil
	case line[3] == ' ':
		return code, line[4:], false, nil
	}
	return 0, "", false, errReplySyntax
}

// takeEnhanced cuts the enhanced status code off the lines, if its class fits the code.
func (r *reply) takeEnhanced() string {
	first, _, _ := strings.Cut(r.lines[0], " ")
	if !isEnhanced(first) || first[0]-'0' != byte(r.code/100) {
		return ""
	}

	for i, line := range r.lines {
		if rest, ok := strings.CutPrefix(line, first); ok {
			r.lines[i] = strings.TrimPrefix(rest, " ")
		}
	}
	return first
}

// isEnhanced reports whether s is a status code of RFC 3463 section 2.
func isEnhanced(s string) bool {
	parts := strings.Split(s, ".")
	if len(parts) != 3 || len(parts[0]) != 1 || !strings.Contains("245", parts[0]) {
		return false
	}

	for _, p := range parts[1:] {
		if len(p) < 1 || len(p) > 3 || strings.Trim(p, "0123456789") != "" {
			return false
		}
	}
	return true
}

// positive, temporary and permanent report a reply's class.
func (r reply) positive() bool  { return r.code/100 == 2 }
func (r reply) temporary() bool { return r.code/100 == 4 || r.code/100 == 5 && r.transient }
func (r reply) permanent() bool { return r.code/100 == 5 && !r.transient }

// transientCodes are 5xx status codes (RFC 3463) for transient server conditions: system full, not
// accepting mail, and congestion.
var transientCodes = [...]string{"5.3.1", "5.3.2", "5.4.5"}

// isTransient reports whether a 5xx reply should be treated as temporary. others reports whether other
// recipients were accepted.
func (r reply) isTransient(others bool) bool {
	return r.code/100 == 5 && (r.tooMany(others) || slices.Contains(transientCodes[:], r.enhanced))
}

// tooMany reports whether a recipient was refused only because the transaction has too many. A bare
// 552 has this meaning if others were accepted (RFC 5321 section 4.5.3.1.10); otherwise it means a
// full mailbox.
func (r reply) tooMany(others bool) bool {
	switch r.enhanced {
	case "":
		return r.code == 452 || r.code == 552 && others
	case "4.5.3", "5.5.3":
		return true
	}
	return false
}

// String formats the reply as one line of printable text.
func (r reply) String() string {
	text := strings.Join(r.lines, " / ")
	if r.enhanced != "" {
		text = r.enhanced + " " + text
	}
	return printable(strings.TrimSpace(strconv.Itoa(r.code) + " " + text))
}

// printable truncates untrusted text and replaces control characters and invalid UTF-8.
func printable(s string) string {
	if len(s) > maxReplyText {
		s = s[:maxReplyText]
	}

	return strings.Map(func(c rune) rune {
		if c < ' ' || c == 0x7f {
			return ' '
		}
		return c
	}, strings.ToValidUTF8(s, "?"))
}

// localReply builds a reply for an outcome that no remote server reported.
func localReply(code int, enhanced, format string, args ...any) reply {
	return reply{code: code, enhanced: enhanced, lines: []string{printable(fmt.Sprintf(format, args...))}}
}
