package textfile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"trivet/internal/base/crypt"
)

// HeadSize is how many bytes of a [Reader] can be peeked at.
const HeadSize = 64 << 10

// ErrBinary is returned for a file that is not text.
var ErrBinary = errors.New("this is not a text file (UTF-16 needs its byte order mark)")

// Reader reads text whose lines end with LF or CRLF.
type Reader struct {
	*bufio.Reader
	// Charset is that of the file's byte order mark, or the named one if it applies, or "" for plain UTF-8.
	Charset string
}

// NewReader returns a reader of a file's text. Without a charset, the read that reaches an ambiguous line fails.
// With one, the file is read twice; see [Seekable].
func NewReader(file io.Reader, charset string) (*Reader, error) {
	text, applied, err := Stream(file, charset)
	if err != nil {
		return nil, err
	}
	return linesOf(text, applied)
}

// Stream is like [NewReader], but leaves line ends and zero bytes as they are. It also returns [Reader].Charset.
func Stream(file io.Reader, charset string) (text io.Reader, applied string, err error) {
	s, err := NewSurvey(charset)
	if err != nil {
		return nil, "", err
	}
	if s.named != nil {
		twice, _, err := Seekable(file, "")
		if err != nil {
			return nil, "", err
		}
		if err := s.readAhead(twice); err != nil {
			return nil, "", err
		}
		file = twice
	}

	file, applied = peekMark(file)
	var given transform.Transformer = transform.Nop
	if s.applies() {
		given, applied = s.named.NewDecoder(), charset
	}
	return decode(file, given, &validator{marked: applied != ""}), applied, nil
}

// decode is where bytes become text.
func decode(file io.Reader, given, validator transform.Transformer) io.Reader {
	return transform.NewReader(file, transform.Chain(unicode.BOMOverride(given), validator))
}

// Convert returns the text of a file in memory, with its line ends as they are.
func Convert(file []byte, charset string) ([]byte, error) {
	text, _, err := Stream(bytes.NewReader(file), charset)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(text)
}

// Decode is like [Convert] for a file that has no option for its charset.
func Decode(file []byte) ([]byte, error) {
	text, err := Convert(file, "")
	if ambiguous, ok := errors.AsType[*Error](err); ok {
		ambiguous.Final = true
	}
	return text, err
}

// DecodeSecret is like [Decode], but its error quotes nothing from the file.
func DecodeSecret(file []byte) ([]byte, error) {
	text, err := Decode(file)
	return text, Conceal(err)
}

// ReadFile is like [os.ReadFile] with [DecodeSecret].
func ReadFile(path string) ([]byte, error) {
	file, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}

	text, err := DecodeSecret(file)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return text, nil
}

// Unchecked is like [NewReader], but passes on what is not UTF-8.
func Unchecked(file io.Reader) (*Reader, error) {
	file, marked := peekMark(file)
	return linesOf(Unmarked(file), marked)
}

// Unmarked applies a file's byte order mark, and passes on all other bytes as they are. It is for text that was
// stored without a check, and must go on working.
func Unmarked(file io.Reader) io.Reader { return decode(file, transform.Nop, transform.Nop) }

// Unmark is like [Unmarked] for a file in memory.
func Unmark(file []byte) []byte {
	text, _ := io.ReadAll(Unmarked(bytes.NewReader(file))) // neither can fail
	return text
}

// peekMark returns the charset that a file's byte order mark declares, or "", and a reader of the whole file.
func peekMark(file io.Reader) (io.Reader, string) {
	whole := bufio.NewReaderSize(file, HeadSize)
	head, err := whole.Peek(3)
	if err != nil && err != io.EOF {
		return failedReader{err}, ""
	}

	switch {
	case bytes.HasPrefix(head, []byte("\xff\xfe")):
		return whole, "utf-16le"
	case bytes.HasPrefix(head, []byte("\xfe\xff")):
		return whole, "utf-16be"
	case bytes.HasPrefix(head, []byte("\ufeff")):
		return whole, "utf-8"
	}
	return whole, ""
}

type failedReader struct{ err error }

func (f failedReader) Read([]byte) (int, error) { return 0, f.err }

// linesOf refuses a binary file, and converts the line ends of one that has only CR.
func linesOf(text io.Reader, charset string) (*Reader, error) {
	r := &Reader{Reader: bufio.NewReaderSize(text, HeadSize), Charset: charset}
	head, err := r.Head()
	if bytes.IndexByte(head, 0) >= 0 {
		return nil, ErrBinary
	}
	if err != nil {
		return nil, err
	}

	_, err = r.Discard(len(head) - len(bytes.TrimLeft(head, "\ufeff"))) // some programs add a second mark
	if end := bytes.IndexAny(head, "\r\n"); end >= 0 && head[end] == '\r' &&
		!bytes.Contains(head, []byte("\r\n")) {
		r.Reader = bufio.NewReaderSize(crToLF{r.Reader}, HeadSize)
	}
	return r, err
}

// Head returns up to HeadSize bytes without consuming them.
func (r *Reader) Head() ([]byte, error) {
	head, err := r.Peek(HeadSize)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return head, err
}

type crToLF struct{ r io.Reader }

func (c crToLF) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	copy(p, bytes.ReplaceAll(p[:n], []byte("\r"), []byte("\n")))
	return n, err
}

// validator is [encoding.UTF8Validator], with an error that names the line.
type validator struct {
	transform.NopResetter
	marked bool
	lines  lineCount
	begun  []byte // the end of the last piece, from its last line break
}

// Transform implements transform.Transformer.
func (v *validator) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	if len(src) <= len(dst) && utf8.Valid(src) { // several times as fast as the validator, which copies byte by byte
		nDst, nSrc = copy(dst, src), len(src)
	} else {
		nDst, nSrc, err = encoding.UTF8Validator.Transform(dst, src, atEOF)
	}

	v.lines.add(src[:nSrc])
	v.begun = lastLine(append(v.begun, src[max(nSrc-shownBytes, 0):nSrc]...))
	if err != encoding.ErrInvalidUTF8 {
		return nDst, nSrc, err
	}

	if bytes.IndexByte(src, 0) >= 0 {
		return nDst, nSrc, ErrBinary
	}
	line := lineAt(v.lines.next(), append(v.begun, src[nSrc:]...), len(v.begun))
	return nDst, nSrc, &Error{Lines: []Line{line}, Final: v.marked}
}

// maxUnspooled is the size in bytes up to which [Seekable] holds a stream in memory.
const maxUnspooled = 4 << 20

// Seekable returns a file that can be read again from its present offset. It copies a large stream into a nameless
// file in dir, or in the system's temporary directory. done frees that copy, as the garbage collector would.
func Seekable(file io.Reader, dir string) (_ io.ReadSeeker, done func(), err error) {
	if seeker, ok := file.(io.ReadSeeker); ok {
		if _, err := seeker.Seek(0, io.SeekCurrent); err == nil { // fails for a pipe
			return seeker, func() {}, nil
		}
	}

	head, err := io.ReadAll(io.LimitReader(file, maxUnspooled))
	if err != nil {
		return nil, nil, err
	}
	if len(head) < maxUnspooled {
		return bytes.NewReader(head), func() {}, nil
	}

	spool, err := crypt.Spool(dir, "text-*")
	if err != nil {
		return nil, nil, err
	}
	size, err := io.Copy(spool, io.MultiReader(bytes.NewReader(head), file))
	if err != nil {
		return nil, nil, errors.Join(err, spool.Close())
	}
	return io.NewSectionReader(spool, 0, size), func() { spool.Close() }, nil
}
