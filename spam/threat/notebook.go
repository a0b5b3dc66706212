package threat

import "bytes"

// markEmbedded starts an embedded file in a OneNote section ([MS-ONESTORE] section 2.6.13,
// guidHeader).
var markEmbedded = []byte("\xe7\x16\xe3\xbd\x65\x26\x11\x45\xa4\xc4\x8d\x4d\x0b\x7a\x9e\xac")

// notebook examines the files embedded in a OneNote section. Any that is not a picture opens on a
// double click.
func (x *examination) notebook(name string, data []byte, depth int) {
	for {
		_, after, found := bytes.Cut(data, markEmbedded)
		if !found {
			return
		}
		if x.entries--; x.entries < 0 {
			return
		}
		in := byteReader{rest: after}
		size := in.uint64()
		in.take(4 + 8)
		file := in.take(min(size, uint64(len(in.rest))))
		if !isPicture(file) {
			x.add(embedded, name)
			x.file("", bytes.NewReader(file), depth+1)
		}
		data = in.rest
	}
}

func isPicture(data []byte) bool {
	for _, mark := range []string{"\x89PNG", "\xff\xd8\xff", "GIF8", "BM", "\x01\x00\x00\x00", "II*\x00", "MM\x00*"} { // the fifth is EMF
		if bytes.HasPrefix(data, []byte(mark)) {
			return true
		}
	}
	return len(data) == 0
}
