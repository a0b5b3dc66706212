package mailfile

import (
	"bytes"
	"strconv"
	"strings"

	"trivet/storage/message"
)

// detachedField marks a part of a .partial.emlx whose body Apple Mail keeps in a file of its own.
const detachedField = "X-Apple-Content-Length"

// Join restores a message's detached attachments. read returns the file for an IMAP part number, or
// nil, in which case the part stays empty and counts as missing.
func Join(text []byte, read func(part string) ([]byte, error)) (_ []byte, missing int, _ error) {
	m, err := message.Scan(bytes.NewReader(text))
	if err != nil {
		return nil, 0, err
	}
	var out bytes.Buffer
	var done int64
	for _, p := range appendLeaves(nil, m.Root, "", true) {
		header := text[p.HeaderOffset:p.BodyOffset]
		_, detached := message.FindHeader(header, detachedField)
		if !detached || len(bytes.TrimSpace(text[p.BodyOffset:p.End()])) > 0 {
			continue
		}
		file, err := read(p.number)
		if err != nil {
			return nil, 0, err
		}
		if file == nil || p.HeaderOffset < done {
			missing++
			continue
		}
		out.Write(text[done:p.HeaderOffset])
		writePart(&out, header, file, p.Enclosed())
		done = p.End()
	}
	return append(out.Bytes(), text[done:]...), missing, nil
}

func writePart(out *bytes.Buffer, header, file []byte, enclosed bool) {
	const encoding = "Content-Transfer-Encoding"
	if !enclosed { // a message must not be encoded
		out.WriteString(encoding + ": base64\r\n")
	}
	header = message.HeaderFields(header, []string{detachedField, encoding}, true)
	if header = bytes.TrimSpace(header); len(header) > 0 {
		out.WriteString(string(header) + "\r\n")
	}
	out.WriteString("\r\n")
	if enclosed {
		out.Write(CRLF(file))
	} else {
		message.WriteBase64(out, file)
	}
}

type leaf struct {
	*message.Part
	number string
}

// appendLeaves appends the leaf parts of p with their IMAP numbers. whole means that p is a
// message.
func appendLeaves(all []leaf, p *message.Part, number string, whole bool) []leaf {
	if p.Multipart() {
		for i, child := range p.Children {
			all = appendLeaves(all, child, number+"."+strconv.Itoa(i+1), false)
		}
		return all
	}
	if whole {
		number += ".1"
	}
	if p.Enclosed() && len(p.Children) > 0 && p.BodySize > int64(len("\r\n")) {
		return appendLeaves(all, p.Children[0], number, true)
	}
	return append(all, leaf{p, strings.TrimPrefix(number, ".")})
}
