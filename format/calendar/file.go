package calendar

import (
	"bytes"
	"io"
	"strings"

	"trivet/format/contentline"
	"trivet/format/textfile"
	"trivet/storage/message"
)

// ReadFile is like [Parse] for a file that a person has saved; see [textfile] for the charset.
func ReadFile(file io.Reader, charset string) (*Calendar, error) {
	text, err := FileText(file, charset)
	if err != nil {
		return nil, err
	}
	return Parse(text)
}

// FileText returns the unfolded text of a file. It unfolds first, because a fold may split a character.
func FileText(file io.Reader, charset string) ([]byte, error) {
	raw, err := textfile.Unchecked(file)
	if err != nil {
		return nil, err
	}
	survey, err := raw.Survey(charset)
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(raw)
	if err != nil {
		return nil, err
	}

	eachLine(data, func(number int, line []byte) {
		if _, ok := declaredText(line); !ok || raw.Charset != "" {
			survey.Add(number, line)
		}
	})
	if err := survey.Err(); err != nil {
		return nil, err
	}

	text := make([]byte, 0, len(data))
	eachLine(data, func(_ int, line []byte) {
		if declared, ok := declaredText(line); ok && raw.Charset == "" {
			text = append(text, declared...)
		} else {
			text = append(text, survey.Text(line)...)
		}
	})
	return text, nil
}

// eachLine calls f with each unfolded line and the number of the line on which it begins.
func eachLine(data []byte, f func(number int, line []byte)) {
	var line []byte
	begins, number := 1, 0
	for piece := range bytes.Lines(data) {
		number++
		if number > 1 && (piece[0] == ' ' || piece[0] == '\t') {
			line = append(bytes.TrimSuffix(line[:len(line)-1], []byte("\r")), piece[1:]...) // line ends with LF
			continue
		}
		f(begins, line)
		line, begins = append(line[:0], piece...), number
	}
	f(begins, line)
}

// declaredText converts a line that names its charset as vCalendar does.
func declaredText(line []byte) (string, bool) {
	if name, _, _ := bytes.Cut(line, []byte(":")); !bytes.Contains(bytes.ToUpper(name), []byte(";CHARSET=")) {
		return "", false
	}
	return textfile.Declared(contentline.Parse(strings.TrimSpace(string(line))).Param("CHARSET"), line)
}

// ReadSent is like [Parse] for a calendar from a message or a subscription. Nobody can be asked for its charset, so
// what is not UTF-8 is read as in mail.
func ReadSent(file io.Reader) (*Calendar, error) {
	text, err := textfile.Unchecked(file)
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(text)
	if err != nil {
		return nil, err
	}
	// Unfold first: a fold inside a multi-byte character must not suggest another charset.
	return Parse([]byte(message.DecodeCharset("", []byte(unfold.Replace(string(data))))))
}
