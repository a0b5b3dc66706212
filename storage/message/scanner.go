package message

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sync"
)

// lineStart is the number of bytes needed to classify a line: "--", a boundary and "--".
const lineStart = MaxBoundary + 4

// frame is an open part that encloses the current line.
type frame struct {
	part  *Part
	lines int64 // LFs before its body

	// For a multipart:
	delimited bool   // the part's declared boundary has occurred
	guessed   bool   // its parts were found by a guessed boundary, see guess.go
	before    counts // the counters at the start of its body
}

// counts holds the counters that are restored when guessed parts are discarded.
type counts struct{ parts, sampled, retained int }

// lineKind classifies the current line.
type lineKind uint8

const (
	inHeader    lineKind = iota // the header of the innermost part
	inBody                      // a body, preamble or epilogue
	inDelimiter                 // a delimiter after which a part begins
	inClosing                   // a closing delimiter
)

// Scanner scans a message that is written to it in pieces of any size. The resulting [Message] does
// not depend on how the bytes are split. A Scanner does not retain the written slices, and is not
// safe for concurrent use.
type Scanner struct {
	off     int64 // bytes consumed, not counting start
	lines   int64 // LFs consumed
	start   []byte
	tail    [2]byte // the last two bytes consumed
	midLine bool    // the start of the current line is consumed
	kind    lineKind

	stack   []frame
	bounds  boundaries
	seeking bool   // the innermost part is a multipart with no parts yet
	guess   []byte // candidate boundary from the previous line

	guessFirst bool // the candidate was the body's first line

	header   []byte // header of the innermost part, while it is being read
	text     []byte // scratch of readHeader
	values   []fieldValue
	retained int // bytes counted against MaxRetained
	crs      int64
	crlfs    int64

	samples [2]sample // the first two text parts, for the preview
	sampled int
	sample  *sample // where the current body goes, or nil

	partsOnly bool // skip the preview

	msg     *Message
	scratch *scratch // pooled source of the buffers above
}

// scratch holds a Scanner's buffers, for reuse by the next message.
type scratch struct {
	stack        []frame
	header, text []byte
	values       []fieldValue
	samples      [2][]byte
}

// scratches pools the buffers. Their initial sizes fit an ordinary message.
var scratches = sync.Pool{New: func() any {
	return &scratch{stack: make([]frame, 0, 4), header: make([]byte, 0, 4<<10), text: make([]byte, 0, 1<<10), values: make([]fieldValue, 0, 16)}
}}

// maxScratch is the size in bytes of the largest header buffer returned to the pool.
const maxScratch = 64 << 10

// sample is the start of a text part's body.
type sample struct {
	part  *Part
	data  []byte
	limit int // of data, in bytes
}

// NewScanner returns a Scanner at the start of a message.
func NewScanner() *Scanner {
	from := scratches.Get().(*scratch)
	s := &Scanner{msg: &Message{Envelope: &Envelope{}}, scratch: from, stack: from.stack[:0], header: from.header, text: from.text, values: from.values}
	for i := range s.samples {
		s.samples[i].data = from.samples[i][:0]
	}
	s.begin("text", "plain")
	s.msg.Root = s.stack[0].part
	return s
}

// Write scans the next piece of the message. It never fails.
func (s *Scanner) Write(p []byte) (int, error) {
	n := len(p)
	s.countBytes(p)
	for len(p) > 0 {
		p = s.consume(p)
	}
	return n, nil
}

// countBytes updates the size, the CR count, and the NUL and 8-bit flags, which do not depend on
// lines.
func (s *Scanner) countBytes(p []byte) {
	s.msg.Size += int64(len(p))
	s.crs += int64(bytes.Count(p, []byte{'\r'}))
	if !s.msg.Defects.Has(DefectNUL) && bytes.IndexByte(p, 0) >= 0 {
		s.msg.Defects |= DefectNUL
	}
	if !s.msg.Defects.Has(DefectEightBit) && HasEightBit(p) {
		s.msg.Defects |= DefectEightBit
	}
}

// HasEightBit reports whether p has a byte above 127.
func HasEightBit(p []byte) bool {
	const high = 0x8080808080808080
	for len(p) >= 32 {
		a, b := binary.LittleEndian.Uint64(p), binary.LittleEndian.Uint64(p[8:])
		c, d := binary.LittleEndian.Uint64(p[16:]), binary.LittleEndian.Uint64(p[24:])
		if (a|b|c|d)&high != 0 {
			return true
		}
		p = p[32:]
	}
	return slices.ContainsFunc(p, func(c byte) bool { return c >= 0x80 })
}

// consume processes the first line of p, which may be incomplete, and returns the rest.
func (s *Scanner) consume(p []byte) []byte {
	if s.midLine {
		end := lineEnd(p)
		s.take(p[:end])
		return p[end:]
	}
	if len(s.start) == 0 {
		if s.kind == inBody && len(s.guess) == 0 && (p[0] != '-' || !s.delimitable()) {
			return s.consumeBody(p)
		}
		if end := lineEnd(p); p[end-1] == '\n' || end >= lineStart {
			s.beginLine(p[:end])
			return p[end:]
		}
	}
	return s.gather(p)
}

// delimitable reports whether a line can be a delimiter.
func (s *Scanner) delimitable() bool { return len(s.bounds.open) > 0 || s.seeking }

// lineEnd returns the length of the first line of p with its LF, or len(p) if there is no LF.
func lineEnd(p []byte) int {
	if i := bytes.IndexByte(p, '\n'); i >= 0 {
		return i + 1
	}
	return len(p)
}

// gather buffers the start of a line split across writes, until there is enough to classify it.
func (s *Scanner) gather(p []byte) []byte {
	n := lineEnd(p[:min(len(p), lineStart-len(s.start))])
	s.start = append(s.start, p[:n]...)
	if len(s.start) == lineStart || s.start[len(s.start)-1] == '\n' {
		line := s.start
		s.start = s.start[:0]
		s.beginLine(line)
	}
	return p[n:]
}

// consumeBody consumes body lines up to a possible delimiter. The first line of p must not be one.
func (s *Scanner) consumeBody(p []byte) []byte {
	delimited := s.delimitable()
	end, lines, crlfs, before := 0, 0, 0, s.tail[1]
	for end < len(p) && !(delimited && p[end] == '-') {
		n := bytes.IndexByte(p[end:], '\n')
		if n < 0 {
			end = len(p)
			break
		}
		if n > 0 {
			before = p[end+n-1]
		}
		if before == '\r' {
			crlfs++
		}
		before = '\n'
		lines++
		end += n + 1
	}
	if s.sample != nil {
		s.keepSample(p[:end])
	}
	s.advance(p[:end], lines, crlfs)
	return p[end:]
}

// beginLine classifies and consumes the start of a line. line holds the whole line or at least
// lineStart bytes.
func (s *Scanner) beginLine(line []byte) {
	if len(s.guess) > 0 {
		s.confirm(line)
	}
	if s.delimitable() && len(line) > 2 && line[0] == '-' && line[1] == '-' {
		if found, closing, ok := s.bounds.match(line[2:]); ok {
			s.delimit(found, closing)
		} else if s.seeking {
			s.noteCandidate(line)
		}
	}
	ends := s.kind == inHeader && emptyLine(line)
	s.take(line)
	if ends {
		s.endHeader()
	}
}

func emptyLine(line []byte) bool {
	return line[0] == '\n' || len(line) == 2 && line[0] == '\r' && line[1] == '\n'
}

// take consumes a line or a piece of one, and changes state at the line's end.
func (s *Scanner) take(p []byte) {
	switch s.kind {
	case inHeader:
		s.keepHeader(p)
	case inBody:
		if s.sample != nil {
			s.keepSample(p)
		}
	}
	s.takeLine(p)
	if s.midLine {
		return
	}
	switch s.kind {
	case inDelimiter:
		s.beginChild()
	case inClosing:
		s.kind = inBody
	}
}

// takeLine moves the counters over a line, or a piece of one.
func (s *Scanner) takeLine(p []byte) {
	n := len(p)
	switch {
	case p[n-1] != '\n':
		s.advance(p, 0, 0)
	case n > 1 && p[n-2] == '\r', n == 1 && s.tail[1] == '\r':
		s.advance(p, 1, 1)
	default:
		s.advance(p, 1, 0)
	}
}

// advance updates the counters for p, which has the given numbers of LFs and CRLFs.
func (s *Scanner) advance(p []byte, lines, crlfs int) {
	n := len(p)
	s.lines += int64(lines)
	s.crlfs += int64(crlfs)
	s.off += int64(n)
	s.tail[0] = s.tail[1]
	if n > 1 {
		s.tail[0] = p[n-2]
	}
	s.tail[1] = p[n-1]
	s.midLine = p[n-1] != '\n'
}

// keepHeader keeps header bytes up to MaxHeader.
func (s *Scanner) keepHeader(p []byte) {
	if room := MaxHeader - len(s.header); len(p) > room {
		p = p[:room]
		s.msg.Defects |= DefectTruncated
	}
	s.header = append(s.header, p...)
}

// keepSample keeps body bytes up to the limit of the sample.
func (s *Scanner) keepSample(p []byte) {
	room := s.sample.limit - len(s.sample.data)
	s.sample.data = append(s.sample.data, p[:min(len(p), room)]...)
	if len(p) >= room {
		s.sample = nil
	}
}

// begin opens a part at the current offset, below the innermost open one.
func (s *Scanner) begin(typ, subtype string) {
	p := &Part{HeaderOffset: s.off, BodyOffset: s.off, Type: typ, Subtype: subtype, Encoding: "7bit"}
	s.msg.Parts++
	if n := len(s.stack); n > 0 {
		parent := s.stack[n-1].part
		parent.Children = append(parent.Children, p)
	}
	s.stack = append(s.stack, frame{part: p, lines: s.lines})
	s.header = s.header[:0]
	s.kind = inHeader
	s.sample = nil
	if s.msg.Parts >= MaxParts {
		s.msg.Defects |= DefectTooManyParts
		s.kind = inBody
		s.bounds.popFrom(0) // no boundary applies from here on
		p.setOpaque()
	}
}

// beginChild opens the next part of the multipart on top of the stack.
func (s *Scanner) beginChild() {
	if s.stack[len(s.stack)-1].part.Subtype == "digest" {
		s.begin("message", "rfc822") // RFC 2046, 5.1.5
		return
	}
	s.begin("text", "plain")
}

// endHeader parses the header that just ended, and prepares for the body according to its type.
func (s *Scanner) endHeader() {
	s.kind = inBody
	at := len(s.stack) - 1
	f := &s.stack[at]
	p := f.part
	p.BodyOffset, f.lines = s.off, s.lines
	s.readHeader(at)
	switch {
	case p.Multipart():
		if b := p.boundary(); b != "" {
			s.bounds.push(b, at, false)
		}
		s.seek(f)
	case p.Enclosed():
		s.begin("text", "plain")
	case p.Type == "text" && (p.Subtype == "plain" || p.Subtype == "html") && p.Disposition != "attachment":
		s.beginSample(p)
	}
}

// beginSample keeps the start of p's body for the preview, if it is among the first text parts.
func (s *Scanner) beginSample(p *Part) {
	if s.partsOnly || s.sampled == len(s.samples) {
		return
	}
	s.sample = &s.samples[s.sampled]
	s.sample.part, s.sample.data = p, s.sample.data[:0]
	s.sample.limit = PreviewSource
	if p.Subtype == "html" {
		s.sample.limit = previewSourceHTML
	}
	s.sampled++
}

// delimit handles a delimiter line: it closes the parts that are open inside the boundary's
// multipart.
func (s *Scanner) delimit(b boundary, closing bool) {
	if len(s.stack) == b.frame+1 {
		s.stopGuessing()
	}
	s.closeAbove(b.frame, true)
	f := &s.stack[b.frame]
	f.delimited = f.delimited || !b.guessed
	if f.guessed && !b.guessed {
		s.forget(b.frame)
	}
	s.kind = inDelimiter
	switch {
	case closing && b.guessed:
		s.bounds.popGuess(b.frame)
		s.kind = inClosing
	case closing:
		s.bounds.popFrom(b.frame)
		s.kind = inClosing
	}
}

// closeAbove ends the parts above index k at the current offset, without the line end before it if a delimiter follows:
// that belongs to the delimiter (RFC 2046, 5.1.1).
func (s *Scanner) closeAbove(k int, delimited bool) {
	s.bounds.popFrom(k + 1)
	s.sample, s.seeking = nil, false
	if len(s.stack) == k+1 {
		return
	}
	end, lines := s.off, s.lines
	if first := s.stack[k+1].part; delimited && s.off > first.started(s.kind == inHeader && len(s.stack) == k+2) {
		end -= s.lineEndBefore()
		lines--
	}
	if s.kind == inHeader {
		s.stack[len(s.stack)-1].part.BodyOffset = end
		s.readHeader(len(s.stack) - 1)
	}
	for i := len(s.stack) - 1; i > k; i-- {
		s.closePart(&s.stack[i], end, lines)
	}
	s.stack = s.stack[:k+1]
}

// started returns the offset of p's header if header is set, or else of its body.
func (p *Part) started(header bool) int64 {
	if header {
		return p.HeaderOffset
	}
	return p.BodyOffset
}

// lineEndBefore returns the length of the line end just consumed.
func (s *Scanner) lineEndBefore() int64 {
	if s.tail[0] == '\r' {
		return 2
	}
	return 1
}

// closePart sets a part's size, and adds an empty child where IMAP requires one. It clamps offsets
// to end, because a part that began right before an outer delimiter would otherwise extend past its
// parent.
func (s *Scanner) closePart(f *frame, end, lines int64) {
	p := f.part
	p.HeaderOffset, p.BodyOffset = min(p.HeaderOffset, end), min(p.BodyOffset, end)
	p.BodySize = end - p.BodyOffset
	if p.BodySize > 0 {
		p.Lines = lines - f.lines
	}
	if f.guessed {
		s.msg.Defects |= DefectNoBoundary
	}
	if len(p.Children) > 0 || !p.Multipart() && !p.Enclosed() {
		return
	}
	s.msg.Parts++
	p.Children = []*Part{emptyText(end)}
	if p.Enclosed() {
		p.Envelope = &Envelope{}
		return
	}
	s.msg.Defects |= DefectNoBoundary
	if !f.delimited {
		p.Children[0] = p.asText()
	}
}

// Finish ends the message and returns its summary. The Scanner must not be used afterwards.
func (s *Scanner) Finish() *Message {
	if len(s.start) > 0 {
		line := s.start
		s.start = nil
		s.beginLine(line)
	}
	if len(s.bounds.open) > 0 {
		s.msg.Defects |= DefectUnclosed
	}
	s.closeAbove(-1, false)
	s.msg.HeaderSize = s.msg.Root.BodyOffset
	if s.crs > s.crlfs {
		s.msg.Defects |= DefectBareCR
	}
	if s.lines > s.crlfs {
		s.msg.Defects |= DefectBareLF
	}
	s.msg.Preview = s.preview()
	s.release()
	return s.msg
}

// release returns the buffers to the pool. The Message does not refer to them.
func (s *Scanner) release() {
	if max(cap(s.header), cap(s.text)) > maxScratch || cap(s.stack) > MaxDepth {
		return
	}
	clear(s.stack[:cap(s.stack)]) // drop the pointers to this message's parts
	*s.scratch = scratch{s.stack, s.header, s.text, s.values, [2][]byte{s.samples[0].data, s.samples[1].data}}
	scratches.Put(s.scratch)
}
