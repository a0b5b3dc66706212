package compose

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"io"
	"mime"
	"mime/quotedprintable"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	"trivet/storage/message"
)

// Part is a MIME entity: the body of a message, or one part of a multipart body. An error in
// creating a part is returned when the message is written.
type Part struct {
	header   header
	write    func(io.Writer) error // writes the encoded body
	eightBit bool                  // the encoded body has bytes above 127

	// seed determines the boundaries of the enclosing multiparts. It is a hash of the content, or
	// random if unencoded content is streamed, so no content can contain such a boundary.
	seed [sha256.Size]byte
}

// Opener opens the content of a part when the part is written.
type Opener func() (io.ReadCloser, error)

// Data returns an Opener for content in memory.
func Data(content []byte) Opener {
	return func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(content)), nil }
}

const octetStream = "application/octet-stream"

// Text returns a text/plain part. Lines may end in CRLF, LF or CR. A missing final line break is
// added.
func Text(text string) Part { return ExactText("text/plain", withCRLF(text)) }

// HTML is like Text for text/html.
func HTML(document string) Part { return ExactText("text/html", withCRLF(document)) }

var lineEnds = strings.NewReplacer("\r\n", "\r\n", "\r", "\r\n", "\n", "\r\n")

// withCRLF ends every line of text, including the last, in CRLF.
func withCRLF(text string) string { return strings.TrimSuffix(lineEnds.Replace(text), "\r\n") + "\r\n" }

// ExactText returns a part of a text/* type without adding a final line break.
func ExactText(mediaType, text string) Part {
	content := []byte(lineEnds.Replace(strings.ToValidUTF8(text, "\uFFFD")))
	p := Part{seed: sha256.Sum256(content), write: func(w io.Writer) error {
		encoder := quotedprintable.NewWriter(w)
		if _, err := encoder.Write(content); err != nil {
			return err
		}
		return encoder.Close()
	}}
	p.header.parameters("Content-Type", mediaType, map[string]string{"charset": "utf-8"})
	p.header.add("Content-Transfer-Encoding", "quoted-printable")
	return p
}

// Calendar returns a text/calendar part for an iTIP method such as REQUEST (RFC 6047).
func Calendar(method string, ics []byte) Part {
	return base64Part("text/calendar", map[string]string{"charset": "utf-8", "method": method},
		Data(ics))
}

// Attachment returns an attached file. A media type that is invalid, or that does not allow base64
// (multipart/* and message/*), becomes application/octet-stream.
func Attachment(name, mediaType string, open Opener) Part {
	mediaType, params := fileType(mediaType)
	if name = fileName(name); name != "" {
		params["name"] = name // for clients that ignore Content-Disposition
	}
	p := base64Part(mediaType, params, open)
	p.attach(name)
	return p
}

// Inline returns an image or other file that HTML refers to as "cid:" + contentID.
func Inline(contentID, mediaType string, open Opener) Part {
	mediaType, params := fileType(mediaType)
	p := base64Part(mediaType, params, open)
	p.header.id("Content-ID", "<"+contentID+">")
	p.header.add("Content-Disposition", "inline")
	return p
}

func (p *Part) attach(name string) {
	params := map[string]string{}
	if name != "" {
		params["filename"] = name
	}
	p.header.parameters("Content-Disposition", "attachment", params)
}

// maxParameter limits a file name or media type, in bytes. Percent-encoded, it still fits a line.
const maxParameter = 255

func fileType(written string) (mediaType string, params map[string]string) {
	mediaType, params, err := mime.ParseMediaType(singleLine(written))
	major, _, hasSubtype := strings.Cut(mediaType, "/")
	if err != nil || !hasSubtype || len(written) > maxParameter ||
		major == "multipart" || major == "message" {
		return octetStream, map[string]string{}
	}
	return mediaType, params
}

// fileName puts a name on one line and shortens it if necessary, keeping its extension.
func fileName(name string) string {
	if name = singleLine(name); len(name) <= maxParameter {
		return name
	}
	const maxExtension = 16
	extension := path.Ext(name)
	if len(extension) > maxExtension {
		extension = ""
	}
	return strings.ToValidUTF8(name[:maxParameter-len(extension)], "") + extension
}

func base64Part(mediaType string, params map[string]string, open Opener) Part {
	p := Part{write: streamed(open, writeBase64)}
	p.header.parameters("Content-Type", mediaType, params)
	p.header.add("Content-Transfer-Encoding", "base64")
	return p
}

// streamed returns a function that opens content and passes it through encode.
func streamed(open Opener, encode func(io.Writer, io.Reader) error) func(io.Writer) error {
	return func(w io.Writer) error {
		content, err := open()
		if err != nil {
			return err
		}
		defer content.Close()
		return encode(w, content)
	}
}

// writeBase64 encodes r in lines of 76 characters (RFC 2045 section 6.8).
func writeBase64(w io.Writer, r io.Reader) error {
	const bytesPerLine = 57
	buffered := bufio.NewReaderSize(r, 32<<10)
	var line []byte
	for {
		chunk, readErr := buffered.Peek(bytesPerLine)
		if len(chunk) > 0 {
			line = append(base64.StdEncoding.AppendEncode(line[:0], chunk), "\r\n"...)
			if _, err := w.Write(line); err != nil {
				return err
			}
		}
		if readErr == io.EOF {
			return nil
		} else if readErr != nil {
			return readErr
		}
		buffered.Discard(len(chunk))
	}
}

func copyAll(w io.Writer, r io.Reader) error {
	_, err := io.Copy(w, r)
	return err
}

// Verbatim returns a part without a transfer encoding, as message/* types require. Lines are made
// to end in CRLF, and a line that is too long for SMTP is continued after a space on the next.
func Verbatim(mediaType string, content []byte) Part {
	var b []byte
	for line := range strings.Lines(withCRLF(strings.ReplaceAll(string(content), "\x00", " "))) {
		for limit := maxLine; len(line) > limit+len("\r\n"); {
			n := maxWord
			for n > maxWord-utf8.UTFMax && !utf8.RuneStart(line[n]) {
				n--
			}
			b = append(append(b, line[:n]...), "\r\n "...)
			line, limit = line[n:], maxLine-1
		}
		b = append(b, line...)
	}
	p := Part{seed: sha256.Sum256(b), write: streamed(Data(b), copyAll)}
	p.header.add("Content-Type", mediaType)
	p.setEightBit(message.HasEightBit(b))
	return p
}

func (p *Part) setEightBit(eightBit bool) {
	p.eightBit = eightBit
	if eightBit {
		p.header.add("Content-Transfer-Encoding", "8bit")
	}
}

// AttachedMessage returns a message as a message/rfc822 attachment. It reads the message at once,
// and again when the part is written. A message that SMTP cannot carry unencoded, for example
// because of a long line, is attached as an ordinary file so that none of its bytes change.
func AttachedMessage(name string, open Opener) Part {
	name = cmp.Or(fileName(name), "message.eml")
	p := Part{seed: randomSeed(), write: streamed(open, copyAll)}
	eightBit, err := scanLines(open)
	if errors.Is(err, errNeedsEncoding) {
		return Attachment(name, octetStream, open)
	}
	p.header.err = err
	p.header.add("Content-Type", "message/rfc822")
	p.setEightBit(eightBit)
	p.attach(name)
	return p
}

var errNeedsEncoding = errors.New("the content needs a transfer encoding")

// scanLines reports whether content has bytes above 127. It returns errNeedsEncoding unless the
// content is 8bit data (RFC 2045 section 2.8).
func scanLines(open Opener) (eightBit bool, _ error) {
	content, err := open()
	if err != nil {
		return false, err
	}
	defer content.Close()
	lines := bufio.NewReader(content)
	for {
		line, err := lines.ReadSlice('\n')
		line = bytes.TrimSuffix(line, []byte("\r\n"))
		eightBit = eightBit || message.HasEightBit(line)
		switch {
		case len(line) > maxLine || bytes.ContainsAny(line, "\r\n\x00"):
			return false, errNeedsEncoding
		case err == io.EOF:
			return eightBit, nil
		case err != nil:
			return false, err
		}
	}
}

// Stored returns a part of an existing message, given with its header. It is copied without being
// decoded; only header lines that are not fields are dropped.
func Stored(part *io.SectionReader) Part {
	p := Part{seed: randomSeed()}
	raw, size, err := readHeader(io.NewSectionReader(part, 0, part.Size()))
	p.header.err = err
	for f := range message.Fields(raw) {
		if bytes.Contains(f.Raw, []byte(":")) {
			field := slices.Concat(bytes.TrimRight(f.Raw, "\r\n"), []byte("\r\n"))
			p.header.fields = append(p.header.fields, field)
		}
	}
	p.write = func(w io.Writer) error {
		return copyAll(w, io.NewSectionReader(part, size, part.Size()-size))
	}
	return p
}

// readHeader returns the lines up to the first empty one, and the offset of the body.
func readHeader(r io.Reader) (raw []byte, size int64, _ error) {
	lines := bufio.NewReader(r)
	for {
		line, err := lines.ReadBytes('\n')
		size += int64(len(line))
		if err != nil && err != io.EOF {
			return nil, 0, err
		}
		if len(bytes.TrimRight(line, "\r\n")) == 0 {
			return raw, size, nil
		}
		raw = append(raw, line...)
	}
}

func randomSeed() (seed [sha256.Size]byte) {
	rand.Read(seed[:])
	return seed
}
