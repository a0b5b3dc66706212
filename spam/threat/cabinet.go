package threat

import "bytes"

// cabinet examines the file names in a Windows cabinet ([MS-CAB] section 2), which are not
// compressed.
func (x *examination) cabinet(data []byte) {
	in := byteReader{rest: data}
	in.take(16)
	files := in.uint32()
	in.take(8)
	count := in.uint16()
	if uint64(files) > uint64(len(data)) {
		return
	}
	in = byteReader{rest: data[files:]}
	for range count {
		in.take(16) // size, offset, folder, time, attributes
		name, rest, whole := bytes.Cut(in.rest, []byte{0})
		if !whole || !x.listed(string(name), nil, 0) {
			return
		}
		in.rest = rest
	}
}
