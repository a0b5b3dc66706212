package search

import (
	"context"
	"errors"
	"io"
	"slices"

	"trivet/storage/message"
)

const (
	// maxText is how much text of one message is indexed, in octets. A message with more is one that every
	// search has to read.
	maxText = 8 << 20
	// readWindow is how much text is folded at a time.
	readWindow = 32 << 10
	// builderPostings bounds the memory of a segment that is being built, in postings of 8 octets.
	builderPostings = 512 << 10
	builderDocs     = 4096
)

// posting says that a message has a key: the key in the upper half, the local number of the message in the lower, so that
// numbers in order are postings in order.
type posting uint64

func (p posting) key() key    { return key(p >> 32) }
func (p posting) doc() uint32 { return uint32(p) }

// builder collects messages in the order of their ids.
type builder struct {
	docs     []int64
	always   []uint32 // messages that are too large to index
	postings []posting
	literals literals
	seen     *keySet // of the message being added
	first    int     // its first posting
	left     int     // octets that may be added to it; negative: it is too large
}

// Adder takes in the text of one message.
type Adder struct{ b *builder }

// begin starts a message.
func (b *builder) begin(id int64) Adder {
	if b.seen == nil {
		b.seen = new(keySet)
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

// String adds text, which it folds.
func (a Adder) String(f Field, text string) {
	a.folded(f, message.Unaccent(message.AppendFolded(nil, []byte(text))))
}

func (a Adder) folded(f Field, text []byte) {
	b := a.b
	if b.left -= len(text); b.left < 0 {
		return
	}
	leaf := f.leaf()
	for i := 0; i+2 < len(text); i++ {
		if b.post(keyOf(f, text[i], text[i+1], text[i+2])) && leaf {
			b.postShort(f, text[i:i+2])
		}
	}
	if leaf {
		for tail := text[max(0, len(text)-2):]; len(tail) > 0; tail = tail[1:] {
			b.postShort(f, tail)
		}
		b.literals.add(f, text, uint32(len(b.docs)-1))
	}
}

// post notes that the message has a key, and reports whether that is new.
func (b *builder) post(k key) bool {
	word, bit := b.seen.word(k), uint64(1)<<(k%64)
	if *word&bit != 0 {
		return false
	}
	*word |= bit
	b.postings = append(b.postings, posting(k)<<32|posting(len(b.docs)-1))
	return true
}

// postShort notes one or two bytes, and the first of them.
func (b *builder) postShort(f Field, run []byte) {
	if b.post(shortKey(f, run)) {
		b.post(shortKey(f, run[:1]))
	}
}

// Reader adds text to the end of r, which it folds, or until ctx ends: a thread that
// others go ahead of can take long for it.
func (a Adder) Reader(ctx context.Context, f Field, r io.Reader) error {
	w := message.NewFolder(r, readWindow)
	var whole []byte // the last two octets of what came before, and the next piece
	for a.b.left >= 0 && ctx.Err() == nil {
		text, err := w.Next()
		whole = append(whole, message.Unaccent(text)...)
		a.folded(f, whole)
		whole = append(whole[:0], whole[max(0, len(whole)-2):]...)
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

func (b *builder) full() bool {
	return len(b.docs) >= builderDocs || len(b.postings) >= builderPostings || b.literals.full()
}

// Postings are sorted by digits of their keys, the least first: messages are in order already, and stay so. Comparing took
// ten times as long.
const (
	digitBits = 9
	digits    = 3 // of the 27 bits of a key
)

// sort orders the postings for the segment.
func (b *builder) sort() {
	from, to := b.postings, make([]posting, len(b.postings))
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
	b.postings = from
}
