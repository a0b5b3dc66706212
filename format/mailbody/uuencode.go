package mailbody

import (
	"regexp"
	"strings"
)

// File is a file that was packed into a body.
type File struct {
	Name string // as its sender wrote it: it may be empty, or a path
	Data []byte
}

// maxFiles limits the files extracted from one body.
const maxFiles = 1000

var uuBegin = regexp.MustCompile(`begin [0-7]{3,4} ([^\r\n]+)\r?\n`)

// HasUUEncoded reports whether text contains a uuencode "begin" line.
func HasUUEncoded(text string) bool { return uuBegin.MatchString(text) }

// UUDecode extracts the uuencoded files from text. An incomplete file stays in the text.
func UUDecode(text string) (rest string, files []File) {
	var b strings.Builder
	for len(files) < maxFiles {
		at := uuBegin.FindStringSubmatchIndex(text)
		if at == nil {
			break
		}
		data, n := uuLines(text[at[1]:])
		if n == 0 {
			b.WriteString(text[:at[1]])
		} else {
			b.WriteString(text[:at[0]])
			files = append(files, File{text[at[2]:at[3]], data})
		}
		text = text[at[1]+n:]
	}
	return b.String() + text, files
}

// uuLines decodes up to the "end" line and returns the bytes consumed, or 0 if there is no such
// line.
func uuLines(text string) (data []byte, n int) {
	const slack = 63 // for lines that have lost the spaces at their ends
	for line := range strings.Lines(text) {
		n += len(line)
		if line = strings.TrimRight(line, " \r\n"); line == "end" {
			return data, n
		}
		if strings.ContainsFunc(line, func(r rune) bool { return r < ' ' || r > '`' }) ||
			len(data) > 4*n+slack {
			break
		}
		six := func(i int) byte {
			if i >= len(line) {
				return 0
			}
			return (line[i] - ' ') & 63
		}
		end := len(data) + int(six(0))
		for i := 1; len(data) < end; i += 4 {
			data = append(data, six(i)<<2|six(i+1)>>4, six(i+1)<<4|six(i+2)>>2,
				six(i+2)<<6|six(i+3))
		}
		data = data[:end]
	}
	return nil, 0
}
