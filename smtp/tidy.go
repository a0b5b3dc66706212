package smtp

import (
	"bytes"
	"io"

	"trivet/storage/message"
)

// maxTidied is the largest message whose lines are mended, in bytes: it is held in memory for that.
const maxTidied = 32 << 20

// tidy makes a message of a user one that every server takes: its lines end in CRLF, also where a program ended them in LF,
// and none is longer than RFC 5322 section 2.1.1 allows. What somebody has signed keeps its long lines.
func (s *session) tidy(sp *spool, t *text) *reply {
	switch {
	case !t.mends || !t.bareLF && !t.long:
		return nil
	case sp.size > maxTidied && t.bareLF:
		return errLinesLarge
	case sp.size > maxTidied:
		return nil // most servers take long lines
	}
	raw, err := io.ReadAll(sp.from(0))
	if err != nil {
		return s.temporary(err)
	}
	if raw, err = message.ShortenLines(withCRLF(raw)); err != nil {
		return s.temporary(err)
	}
	sp.reset()
	lines := &lineReader{r: bytes.NewReader(raw), text: text{limits: t.limits}}
	if _, err := io.CopyBuffer(sp, lines, sp.buffers.piece); err != nil {
		return s.temporary(err)
	}
	t.header, t.size = lines.text.header, lines.text.size
	return lines.text.refusal
}

// withCRLF ends all lines in CRLF.
func withCRLF(text []byte) []byte {
	out := make([]byte, 0, len(text)+len(text)/32)
	for line := range bytes.Lines(text) {
		rest, ended := bytes.CutSuffix(line, []byte("\n"))
		if ended && !bytes.HasSuffix(rest, []byte("\r")) {
			line = append(rest[:len(rest):len(rest)], emptyLine...)
		}
		out = append(out, line...)
	}
	return out
}
