package email

import (
	"bufio"
	"bytes"
	"io"
	"iter"
	"math"
	"slices"
	"unicode/utf8"

	"golang.org/x/text/transform"

	"trivet/internal/base/jsonstream"
	"trivet/internal/base/textutil"
	"trivet/storage/message"
)

// bodyValue returns an EmailBodyValue. It reads the part several times instead of keeping its text,
// which may have many megabytes.
func (r *renderer) bodyValue(p *part) any {
	r.charge(3 * valueCost)
	length, truncated := int64(math.MaxInt64), false
	if limit := r.args.MaxBodyValueBytes; limit > 0 && limit < math.MaxInt64 {
		length, truncated = r.truncate(p, int64(limit))
	}
	return map[string]any{"isTruncated": truncated, "isEncodingProblem": r.hasEncodingProblem(p),
		"value": jsonstream.Text(func() io.Reader { return io.LimitReader(r.text(p), length) })}
}

// text returns the text of a part in UTF-8, with LF as its line end.
func (r *renderer) text(p *part) io.Reader {
	return transform.NewReader(message.CharsetReader(p.Charset(), Decode(r, p.Part)), unixLines{})
}

// truncate returns the length to which a part's text is cut, outside any character and HTML tag.
func (r *renderer) truncate(p *part, limit int64) (length int64, truncated bool) {
	tag := int64(-1) // the start of an open one
	for piece := range r.pieces(r.text(p)) {
		if truncated = length+int64(len(piece)) > limit; truncated {
			piece = piece[:len(textutil.Truncate(string(piece), int(limit-length)))]
		}
		if i := bytes.LastIndexAny(piece, "<>"); i >= 0 && piece[i] == '<' {
			tag = length + int64(i)
		} else if i >= 0 {
			tag = -1
		}
		length += int64(len(piece))
		if truncated {
			break
		}
	}
	if truncated && tag >= 0 && p.Subtype == "html" {
		return tag, true
	}
	return length, truncated
}

// hasEncodingProblem reports whether converting a part to text needs a guess.
func (r *renderer) hasEncodingProblem(p *part) bool {
	if _, err := message.DecodeBody(p.Part, bytes.NewReader(nil)); err != nil {
		return true
	}
	text := Decode(r, p.Part)
	converted := !slices.Contains([]string{"", "us-ascii", "ascii", "utf-8", "utf8"}, p.Charset())
	if converted {
		text = message.CharsetReader(p.Charset(), text)
	}
	for piece := range r.pieces(text) {
		if !utf8.Valid(piece) || converted && bytes.ContainsRune(piece, utf8.RuneError) {
			return true
		}
	}
	return converted && !message.KnownCharset(p.Charset())
}

// pieces yields a text in pieces that split no character.
func (r *renderer) pieces(text io.Reader) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		s := bufio.NewScanner(text)
		s.Split(jsonstream.WholeRunes)
		for s.Scan() && yield(s.Bytes()) {
		}
		r.fail(s.Err())
	}
}

// unixLines replaces CRLF with LF.
type unixLines struct{ transform.NopResetter }

// Transform implements [transform.Transformer].
func (unixLines) Transform(dst, src []byte, atEOF bool) (written, read int, err error) {
	if !atEOF && bytes.HasSuffix(src, []byte("\r")) {
		src = src[:len(src)-1]
		err = transform.ErrShortSrc
	}
	for read < len(src) {
		if bytes.HasPrefix(src[read:], []byte("\r\n")) {
			read++
		}
		line, _, _ := bytes.Cut(src[read:], []byte("\r\n"))
		n := copy(dst[written:], line)
		written += n
		read += n
		if n < len(line) {
			return written, read, transform.ErrShortDst
		}
	}
	return written, read, err
}
