package search

// Field is a part of a message that can be searched by itself.
type Field uint8

// The fields.
const (
	Text       Field = iota // everything: headers, markup and Body
	Subject                 // the Subject field
	Addresses               // Sender and Recipients
	Sender                  // From
	Recipients              // To, Cc and Bcc
	Body                    // the text that a reader sees, also that of documents
	Files                   // the names of attachments

	short // in keys: runs of one or two bytes, of any field
)

// included maps a field to the fields that it implicitly contains.
var included = [short][]Field{Text: {Body}, Addresses: {Sender, Recipients}}

// leaf reports whether a field includes no other field. Only such fields index runs of one or two
// bytes, and frequent words.
func (f Field) leaf() bool { return included[f] == nil }

// key is a trigram of a field: the field, then three bytes of folded text.
type key uint32

// trigram is the length in bytes of the longest substring that has an index key.
const trigram = 3

// The keys of a segment's literals follow those of trigrams. The last key holds the list of the
// literals themselves.
const (
	firstLiteral = key(short+1) << 24
	literalsKey  = ^key(0)
)

func keyOf(f Field, a, b, c byte) key {
	return key(f)<<24 | key(a)<<16 | key(b)<<8 | key(c)
}

// shortKey returns the key for a run of one or two bytes.
func shortKey(f Field, run []byte) key {
	return keyOf(short, byte(f)<<2|byte(len(run)), run[0], run[len(run)-1])
}

// keysOf returns the keys of any text that contains needle, possibly with duplicates.
func keysOf(f Field, needle []byte) (keys []key) {
	if len(needle) < trigram {
		return []key{shortKey(f, needle)}
	}
	for i := 0; i+2 < len(needle); i++ {
		keys = append(keys, keyOf(f, needle[i], needle[i+1], needle[i+2]))
	}
	return keys
}

// keySet is a bitmap of index keys, allocated in blocks on first use.
type keySet [firstLiteral >> 16]*keyBlock

// keyBlock is padded: at distances of a power of two, the bits of letters would share cache sets.
type keyBlock [1<<16/64 + 8]uint64

// word returns the bitmap word that holds a key's bit.
func (s *keySet) word(k key) *uint64 {
	block := &s[k>>16]
	if *block == nil {
		*block = new(keyBlock)
	}
	return &(*block)[uint16(k)/64]
}
