package search

import (
	"context"
	"errors"
	"io"
	"slices"

	"trivet/storage/message"
)

const (
	// maxText limits the indexed text of one message, in bytes. Every search must read a message
	// that exceeds it.
	maxText = 8 << 20
	// readWindow is how much text is folded at a time.
	readWindow = 32 << 10
	// postWindow is the amount of text for which posting space is reserved at once.
	postWindow = 4 << 10
	// builderPostings limits the memory of a segment under construction, in 8-byte postings.
	builderPostings = 512 << 10
	builderDocs     = 4096
)

// posting records that a message contains a key. The key is in the upper half and the message's
// local number in the lower, so numeric order is posting order.
type posting uint64

func (p posting) key() key    { return key(p >> 32) }
func (p posting) doc() uint32 { return uint32(p) }

// builder collects messages in the order of their ids.
type builder struct {
	docs     []int64
	always   []uint32 // messages that are too large to index
	postings []posting
	spare    []posting // scratch space for sorting the postings
	literals literals
	seen     *keySet // keys seen in the message being added
	first    int     // index of that message's first posting
	left     int     // bytes remaining for the message; negative if too large
	folder   *message.Folder
	text     []byte // the text being added
}

// Adder receives the text of one message.
type Adder struct{ b *builder }

// begin starts a message.
func (b *builder) begin(id int64) Adder {
	if b.seen == nil {
		b.seen, b.folder = new(keySet), message.NewFolder(nil, readWindow)
	}
	b.docs = append(b.docs, id)
	if b.first = len(b.postings); b.first > cap(b.postings)*7/8 { // append would copy them more often
		b.postings = slices.Grow(b.postings, min(2*b.first, builderPostings*9/8-b.first))
	}
	b.left = maxText
	return Adder{b}
}

// Any makes every search read the message.
func (a Adder) Any() { a.b.left = -1 }

// String folds text and adds it to a field.
func (a Adder) String(f Field, text string) {
	a.b.text = message.AppendFolded(a.b.text[:0], []byte(text))
	a.folded(f, message.Unaccent(a.b.text))
}

func (a Adder) folded(f Field, text []byte) {
	b := a.b
	if b.left -= len(text); b.left < 0 {
		return
	}
	before := len(b.postings)
	for piece := text; len(piece) >= trigram; piece = piece[min(len(piece), postWindow):] {
		b.postTrigrams(f, piece[:min(len(piece), postWindow+2)])
	}
	if f.leaf() {
		for _, p := range b.postings[before:] {
			b.postShort(f, []byte{byte(p.key() >> 16), byte(p.key() >> 8)})
		}
		for tail := text[max(0, len(text)-2):]; len(tail) > 0; tail = tail[1:] {
			b.postShort(f, tail)
		}
		b.literals.add(f, text, uint32(len(b.docs)-1))
	}
}

// postTrigrams calls the equivalent of post for each trigram in text. Whether a trigram is new is
// unpredictable, so the loop avoids a branch: it writes every posting and overwrites duplicates.
func (b *builder) postTrigrams(f Field, text []byte) {
	n, doc := len(b.postings), posting(len(b.docs)-1)
	room := slices.Grow(b.postings, len(text))[:n+len(text)]
	seen, run := b.seen, keyOf(0, 0, text[0], text[1])
	for _, c := range text[2:] {
		run = run&0xffff<<8 | key(c)
		k := key(f)<<24 | run
		word := seen.word(k)
		had := *word
		*word, room[n] = had|1<<(k%64), posting(k)<<32|doc
		n += int(^had >> (k % 64) & 1)
	}
	b.postings = room[:n]
}

// post records that the current message contains a key, and reports whether the key is new for it.
func (b *builder) post(k key) bool {
	word, bit := b.seen.word(k), uint64(1)<<(k%64)
	if *word&bit != 0 {
		return false
	}
	*word |= bit
	b.postings = append(b.postings, posting(k)<<32|posting(len(b.docs)-1))
	return true
}

// postShort records the keys of a substring of one or two bytes, and of its first byte.
func (b *builder) postShort(f Field, run []byte) {
	if b.post(shortKey(f, run)) {
		b.post(shortKey(f, run[:1]))
	}
}

// Reader folds and adds all text from r. It stops if ctx ends, since the low-priority indexing
// thread may be slow.
func (a Adder) Reader(ctx context.Context, f Field, r io.Reader) error {
	b := a.b
	b.folder.Reset(r)
	for b.text = b.text[:0]; b.left >= 0 && ctx.Err() == nil; {
		text, err := b.folder.Next()
		b.text = append(b.text, message.Unaccent(text)...)
		a.folded(f, b.text)
		b.text = append(b.text[:0], b.text[max(0, len(b.text)-2):]...) // trigrams span the window boundary
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
	}
	return ctx.Err()
}

// end finishes the message.
func (b *builder) end() {
	for _, p := range b.postings[b.first:] {
		*b.seen.word(p.key()) = 0
	}
	if b.left < 0 {
		b.always = append(b.always, uint32(len(b.docs)-1))
		b.postings = b.postings[:b.first]
	}
}

// shrink releases the buffers left from a full segment.
func (b *builder) shrink() {
	if b.spare != nil {
		b.postings, b.spare = append([]posting(nil), b.postings...), nil
	}
}

func (b *builder) full() bool {
	return len(b.docs) >= builderDocs || len(b.postings) >= builderPostings || b.literals.full()
}

// Postings are radix-sorted by key, least significant digit first, which preserves the order of
// messages and is ten times as fast as a comparison sort.
const (
	digitBits = 9
	digits    = 3 // radix sort passes over the 27 bits of a key
)

// sort orders the postings for the segment.
func (b *builder) sort() {
	if cap(b.spare) < len(b.postings) {
		b.spare = make([]posting, cap(b.postings))
	}
	from, to := b.postings, b.spare[:len(b.postings)]
	var starts [digits][1<<digitBits + 1]int32
	for _, p := range from {
		const mask = 1<<digitBits - 1
		starts[0][p.key()&mask+1]++
		starts[1][p.key()>>digitBits&mask+1]++
		starts[2][p.key()>>(2*digitBits)&mask+1]++
	}
	for digit := range uint(digits) {
		start, shift := &starts[digit], 32+digit*digitBits
		for i := range 1 << digitBits {
			start[i+1] += start[i]
		}
		for _, p := range from {
			d := p >> shift & (1<<digitBits - 1)
			to[start[d]] = p
			start[d]++
		}
		from, to = to, from
	}
	b.postings, b.spare = from, to
}
