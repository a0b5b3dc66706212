package dkim

import (
	"crypto/sha256"
	"hash"
	"strings"
)

// Canonicalization is a DKIM canonicalisation algorithm (RFC 6376 section 3.4).
type Canonicalization uint8

const (
	Simple Canonicalization = iota
	Relaxed
)

func (c Canonicalization) String() string {
	if c == Relaxed {
		return "relaxed"
	}
	return "simple"
}

func parseCanonicalization(name string) (c Canonicalization, ok bool) {
	switch name {
	case "simple":
		return Simple, true
	case "relaxed":
		return Relaxed, true
	}
	return 0, false
}

// AppendField appends the canonical form of f (sections 3.4.1 and 3.4.2).
func (c Canonicalization) AppendField(dst []byte, f Field) []byte {
	if c == Simple {
		return append(dst, f...)
	}
	name, value, _ := strings.Cut(string(f), ":")
	dst = append(dst, strings.ToLower(strings.Trim(name, " \t\r\n"))...)
	dst = append(dst, ':')
	start, space := len(dst), false
	for i := range len(value) {
		switch ch := value[i]; ch {
		case ' ', '\t', '\r', '\n':
			space = true
		default:
			if space && len(dst) > start {
				dst = append(dst, ' ')
			}
			space = false
			dst = append(dst, ch)
		}
	}
	return append(dst, "\r\n"...)
}

// NoLimit is the length limit that hashes the whole body.
const NoLimit = -1

// Bytes that a BodyHash holds back and emits later.
var endOfLine, oneSpace, carriageReturn = []byte("\r\n"), []byte(" "), []byte("\r")

// BodyHash is the SHA-256 of a body under one canonicalisation.
type BodyHash struct {
	canonicalization Canonicalization
	limit            int64 // canonical bytes to hash, or NoLimit
	hash             hash.Hash
	size             int64  // canonical bytes so far
	out              []byte // not yet hashed
	blank            int64  // pending line ends, which are dropped at the end of the body
	cr, space        bool   // pending CR and pending relaxed white space
	sum              []byte
}

// outBytes is the size of the buffer in front of the hash.
const outBytes = 4096

func newBodyHash(c Canonicalization, limit int64) *BodyHash {
	return &BodyHash{canonicalization: c, limit: limit, hash: sha256.New(), out: make([]byte, 0, outBytes)}
}

// Write adds the next bytes of the body. It never fails.
func (b *BodyHash) Write(p []byte) (int, error) {
	for i := 0; i < len(p); {
		switch c := p[i]; {
		case b.cr && c != '\n': // a CR alone is text
			b.cr = false
			b.text(carriageReturn)
		case c == '\r':
			b.cr = true
			i++
		case c == '\n':
			b.cr, b.space = false, false
			b.blank++
			i++
		case b.canonicalization == Relaxed && (c == ' ' || c == '\t'):
			b.space = true
			i++
		default:
			n := b.run(p[i:])
			b.text(p[i : i+n])
			i += n
		}
	}
	return len(p), nil
}

// run returns the number of leading bytes of p that canonicalisation leaves unchanged.
func (b *BodyHash) run(p []byte) int {
	relaxed := b.canonicalization == Relaxed
	for i, c := range p {
		if c <= ' ' && (c == '\r' || c == '\n' || relaxed && (c == ' ' || c == '\t')) {
			return i
		}
	}
	return len(p)
}

func (b *BodyHash) text(p []byte) {
	b.flush()
	b.emit(p)
}

// flush emits the pending line ends and white space, because text follows them.
func (b *BodyHash) flush() {
	for ; b.blank > 0; b.blank-- {
		b.emit(endOfLine)
	}
	if b.space {
		b.space = false
		b.emit(oneSpace)
	}
}

func (b *BodyHash) emit(p []byte) {
	counted := p
	if b.limit != NoLimit {
		counted = p[:max(0, min(int64(len(p)), b.limit-b.size))]
	}
	b.size += int64(len(p))
	if len(b.out)+len(counted) > outBytes {
		b.hash.Write(b.out)
		b.out = b.out[:0]
	}
	if len(counted) > outBytes {
		b.hash.Write(counted)
		return
	}
	b.out = append(b.out, counted...)
}

// Sum ends the body and returns its hash. It may be called again, but not concurrently with the
// first call.
func (b *BodyHash) Sum() []byte {
	if b.sum != nil {
		return b.sum
	}
	if b.cr {
		b.text(carriageReturn)
	}
	b.blank, b.space = 0, false
	// A body ends with one CRLF; only a relaxed one may be empty.
	if b.canonicalization == Simple || b.size > 0 {
		b.emit(endOfLine)
	}
	b.hash.Write(b.out)
	b.sum = b.hash.Sum(nil)
	return b.sum
}

// Size returns the length of the canonical body in bytes, regardless of the limit. It is valid
// after Sum.
func (b *BodyHash) Size() int64 { return b.size }

// Bodies computes all requested hashes of a body in one pass.
type Bodies struct{ hashes []*BodyHash }

// Want requests the hash of the first limit bytes (or NoLimit) of the body canonicalised with c. It
// must be called before the first Write.
func (b *Bodies) Want(c Canonicalization, limit int64) *BodyHash {
	for _, h := range b.hashes {
		if h.canonicalization == c && h.limit == limit {
			return h
		}
	}
	h := newBodyHash(c, limit)
	b.hashes = append(b.hashes, h)
	return h
}

// Finish ends the body. Afterwards Sum may be called concurrently on all hashes.
func (b *Bodies) Finish() {
	for _, h := range b.hashes {
		h.Sum()
	}
}

// Write adds the next bytes of the body. It never fails.
func (b *Bodies) Write(p []byte) (int, error) {
	for _, h := range b.hashes {
		h.Write(p)
	}
	return len(p), nil
}
