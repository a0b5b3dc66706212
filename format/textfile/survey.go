package textfile

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/ianaindex"
	"golang.org/x/text/encoding/unicode"

	"trivet/internal/base/lazyregexp"
)

// maxLines is how many lines an [Error] holds.
const maxLines = 10

// Survey decides from all the text of a file whether the named charset applies.
type Survey struct {
	charset string
	named   encoding.Encoding // nil for none, and for UTF-8
	marked  bool

	invalid  []Line // not UTF-8
	misfit   *Line  // not in the named charset either
	utf8Line int
}

// NewSurvey begins the survey of a file. The charset may be empty.
func NewSurvey(charset string) (*Survey, error) {
	s := &Survey{charset: charset, named: find(charset)}
	if s.named == nil && charset != "" {
		return nil, fmt.Errorf("unknown charset %q: give a name like windows-1250", charset)
	}
	if s.named == unicode.UTF8 {
		s.named = nil
	}
	return s, nil
}

// Survey is like [NewSurvey] for an [Unchecked] file, whose byte order mark outranks the charset.
func (r *Reader) Survey(charset string) (*Survey, error) {
	s, err := NewSurvey(charset)
	if err == nil && r.Charset != "" {
		s.named, s.marked = nil, true
	}
	return s, err
}

// find looks a charset up as browsers do, then in the IANA registry. It returns nil for an unknown one.
func find(charset string) encoding.Encoding {
	if e, err := htmlindex.Get(charset); err == nil && e != encoding.Replacement {
		return e
	}
	e, _ := ianaindex.MIME.Encoding(charset)
	return e
}

// Declared converts text from the charset that its file declares. It reports false if the declaration settles
// nothing: the charset is missing, unknown or ASCII, or is UTF-8 or another one in which the text is not valid.
func Declared(charset string, text []byte) (string, bool) {
	if charset == "" || strings.Contains(strings.ToLower(charset), "ascii") {
		return "", false
	}
	e := find(charset)
	if e == nil {
		return "", false
	}

	out, err := e.NewDecoder().Bytes(text)
	return string(out), err == nil && !bytes.ContainsRune(out, utf8.RuneError)
}

// Add takes a part of the file that ends between two characters, with the number of its first line.
func (s *Survey) Add(number int, text []byte) {
	if utf8.Valid(text) && (s.named == nil || s.utf8Line > 0) {
		return
	}

	for len(text) > 0 {
		end := bytes.IndexAny(text, "\r\n")
		if end < 0 {
			end = len(text)
		}
		s.addLine(number, text[:end])

		if bytes.HasPrefix(text[end:], []byte("\r\n")) {
			end++
		}
		text = text[min(end+1, len(text)):]
		number++
	}
}

func (s *Survey) addLine(number int, line []byte) {
	if !bytes.ContainsFunc(line, func(r rune) bool { return r >= utf8.RuneSelf }) {
		return
	}
	if s.named != nil && s.utf8Line == 0 && s.hasUTF8(line) {
		s.utf8Line = number
	}

	at := firstInvalid(line)
	if at < 0 {
		return
	}
	if len(s.invalid) < maxLines {
		s.invalid = append(s.invalid, lineAt(number, line, at))
	}
	if s.named != nil && s.misfit == nil {
		if text, _ := s.named.NewDecoder().Bytes(line); bytes.ContainsRune(text, utf8.RuneError) {
			s.misfit = new(lineAt(number, line, at))
		}
	}
}

// Other charsets are sometimes valid UTF-8 by chance: SPÓŁKA in Windows-1250 is SPӣKA, and 女 in GBK is Ů. These
// patterns match what chance hardly makes of a charset with one byte for a letter, and of one with more.
var (
	notSingleByte = lazyregexp.New(`[\x{a0}-\x{17f}\x{2000}-\x{2bff}\x{10000}-\x{10ffff}]|[^\x00-\x7f]{2}`)
	notMultiByte  = lazyregexp.New(`[\x{800}-\x{10ffff}]{2}`)
)

// hasUTF8 reports whether a line has a field that was clearly written in UTF-8.
func (s *Survey) hasUTF8(line []byte) bool {
	sign := notMultiByte
	if _, ok := s.named.(*charmap.Charmap); ok {
		sign = notSingleByte
	}

	for field := range bytes.FieldsFuncSeq(line, func(r rune) bool { return strings.ContainsRune(",;:\t\"'", r) }) {
		if utf8.Valid(field) && utf8.RuneCount(field) < len(field) && sign.MatchString(string(field)) {
			return true
		}
	}
	return false
}

// Err returns an [Error] if the file is ambiguous.
func (s *Survey) Err() error {
	switch {
	case s.invalid == nil:
		return nil
	case s.named == nil:
		return &Error{Lines: s.invalid, Final: s.marked}
	case s.utf8Line > 0:
		return &Error{Lines: s.invalid, UTF8Line: s.utf8Line, Final: true}
	case s.misfit != nil:
		return &Error{Lines: []Line{*s.misfit}, Charset: s.charset}
	}
	return nil
}

func (s *Survey) applies() bool { return s.named != nil && s.invalid != nil }

// Text returns a part of the file as text. All parts must have been added, without an error.
func (s *Survey) Text(part []byte) string {
	if s.applies() {
		part, _ = s.named.NewDecoder().Bytes(part) // a decoder fails for no input
	}
	return string(part)
}

// Check reads a whole file, and returns to where it began. It fails if the text cannot be read to its end.
func Check(file io.ReadSeeker, charset string) error {
	s, err := NewSurvey(charset)
	if err != nil {
		return err
	}
	return s.readAhead(file)
}

// readAhead surveys a whole file, and returns to where it began.
func (s *Survey) readAhead(file io.ReadSeeker) error {
	start, err := file.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}

	whole, marked := peekMark(file)
	if marked != "" {
		s.charset, s.named, s.marked = "", nil, true
	}
	if err := s.read(Unmarked(whole)); err != nil {
		return err
	}

	_, err = file.Seek(start, io.SeekStart)
	return err
}

func (s *Survey) read(file io.Reader) error {
	pieces := bufio.NewScanner(file)
	pieces.Buffer(make([]byte, HeadSize), HeadSize)
	pieces.Split(splitPieces)

	for lines := (lineCount{}); pieces.Scan(); lines.add(pieces.Bytes()) {
		if lines == (lineCount{}) && bytes.IndexByte(pieces.Bytes(), 0) >= 0 {
			if !strings.HasPrefix(strings.ToLower(s.charset), "utf-16") {
				return ErrBinary
			}
			s.invalid = []Line{{Number: 1}}
			return nil
		}
		s.Add(lines.next(), pieces.Bytes())
	}
	if err := pieces.Err(); err != nil {
		return err
	}
	return s.Err()
}

// splitPieces is a [bufio.SplitFunc] for large pieces. Each ends with a line if it can, or else with a byte that is
// part of no other character in any charset, or else before a character of UTF-8.
func splitPieces(data []byte, atEOF bool) (size int, piece []byte, _ error) {
	if len(data) == 0 || len(data) < HeadSize && !atEOF {
		return 0, nil, nil
	}
	if atEOF {
		return len(data), data, nil
	}

	for _, endsAt := range []func(int) bool{
		func(i int) bool { return data[i-1] == '\n' },
		func(i int) bool { return data[i-1] < '0' },
		func(i int) bool { return utf8.RuneStart(data[i]) },
	} {
		for size = len(data) - 1; size > 0; size-- {
			if endsAt(size) {
				return size, data[:size], nil
			}
		}
	}
	return len(data), data, nil
}
