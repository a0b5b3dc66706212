package mailbody

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"trivet/storage/message"
)

// ErrTNEF is returned for a damaged winmail.dat.
var ErrTNEF = errors.New("damaged TNEF")

// Attributes of TNEF, and the MAPI properties and types within them (MS-OXTNEF).
const (
	tnefSignature = 0x223e9f78

	attBody           = 0x800c
	attAttachData     = 0x800f
	attAttachTitle    = 0x8010
	attAttachRendData = 0x9002 // begins an attachment
	attMsgProps       = 0x9003
	attAttachment     = 0x9005
	attOemCodepage    = 0x9007

	pidRTF          = 0x1009
	pidHTML         = 0x1013
	pidAttachData   = 0x3701
	pidLongFilename = 0x3707
	pidFirstNamed   = 0x8000

	typeObject   = 0x000d
	typeString8  = 0x001e
	typeUnicode  = 0x001f
	typeBinary   = 0x0102
	typeMultiple = 0x1000

	guidSize = 16
)

// fixedSizes holds the padded sizes of the fixed-length MAPI types.
var fixedSizes = map[uint32]uint32{
	0x01: 4, 0x02: 4, 0x03: 4, 0x04: 4, 0x0a: 4, 0x0b: 4,
	0x05: 8, 0x06: 8, 0x07: 8, 0x14: 8, 0x40: 8, 0x48: guidSize,
}

// cursor reads little-endian fields. A read past the end returns nothing and sets failed.
type cursor struct {
	rest   []byte
	failed bool
}

func (c *cursor) take(n uint32) (b []byte) {
	if c.failed = c.failed || uint64(n) > uint64(len(c.rest)); !c.failed {
		b, c.rest = c.rest[:n], c.rest[n:]
	}
	return b
}

func (c *cursor) number(size uint32) uint32 {
	var b [4]byte
	copy(b[:], c.take(size))
	return binary.LittleEndian.Uint32(b[:])
}

// padded reads a length-prefixed value and skips its padding to a multiple of four bytes.
func (c *cursor) padded() []byte {
	n := c.number(4)
	b := c.take(n)
	c.take(-n % 4)
	return b
}

type tnef struct {
	charset         string
	text, html, rtf []byte
	files           []File
}

// TNEF returns the plain text and attachments of a winmail.dat. The last file is the body in its
// original format. On error it returns the content that precedes the damage.
func TNEF(data []byte) (text string, files []File, err error) {
	const keySize, frameSize = 2, 11
	c, t := &cursor{rest: data}, &tnef{}
	if c.number(4) != tnefSignature {
		return "", nil, ErrTNEF
	}
	for c.take(keySize); len(c.rest) >= frameSize && err == nil; {
		c.take(1) // the level
		id, value := c.number(4)&0xffff, c.take(c.number(4))
		c.take(2) // the checksum
		if c.failed || len(t.files) > maxFiles || !t.attribute(id, value) {
			err = ErrTNEF
		}
	}
	text, formatted := t.body()
	files = append(t.files, formatted)
	return text, slices.DeleteFunc(files, func(f File) bool { return len(f.Data) == 0 }), err
}

func (t *tnef) body() (text string, formatted File) {
	if len(t.html) > 0 {
		html := message.DecodeRaw(t.charset, string(t.html))
		return message.TextFromHTML(strings.NewReader(html), len(html)),
			File{"message.html", t.html}
	}
	if rtf := expandRTF(t.rtf); len(rtf) > 0 {
		return rtfText(rtf), File{"message.rtf", rtf}
	}
	text = decodeString(t.charset, t.text)
	return text, File{"message.txt", []byte(text)}
}

func decodeString(charset string, b []byte) string {
	return strings.TrimRight(message.DecodeCharset(charset, b), "\x00")
}

// file returns the attachment being read.
func (t *tnef) file() *File {
	if len(t.files) == 0 {
		t.files = append(t.files, File{})
	}
	return &t.files[len(t.files)-1]
}

var codePages = map[uint32]string{932: "shift_jis", 936: "gbk", 949: "euc-kr", 950: "big5"}

func charsetOf(page uint32) string { return cmp.Or(codePages[page], fmt.Sprint("windows-", page)) }

func (t *tnef) attribute(id uint32, value []byte) (ok bool) {
	c := &cursor{rest: value}
	switch id {
	case attOemCodepage:
		t.charset = charsetOf(c.number(4))
	case attBody:
		t.text = value
	case attAttachRendData:
		t.files = append(t.files, File{})
	case attAttachTitle:
		t.file().Name = cmp.Or(t.file().Name, decodeString(t.charset, value))
	case attAttachData:
		t.file().Data = value
	case attMsgProps, attAttachment:
		for n := c.number(4); n > 0 && !c.failed; n-- {
			t.property(c.property())
		}
	}
	return !c.failed
}

// property reads a MAPI property. For a multi-valued property it returns the last value.
func (c *cursor) property() (id, kind uint32, value []byte) {
	kind, id = c.number(2), c.number(2)
	if id >= pidFirstNamed {
		c.take(guidSize)
		if c.number(4) == 0 {
			c.number(4)
		} else {
			c.padded()
		}
	}
	size, count := fixedSizes[kind&^typeMultiple], uint32(1)
	if size == 0 || kind&typeMultiple != 0 {
		count = c.number(4)
	}
	for ; count > 0 && !c.failed; count-- {
		switch kind &^ typeMultiple {
		case typeObject, typeString8, typeUnicode, typeBinary:
			value = c.padded()
		default:
			value = c.take(size)
			c.failed = c.failed || size == 0
		}
	}
	return id, kind, value
}

func (t *tnef) property(id, kind uint32, value []byte) {
	switch {
	case len(value) == 0:
	case id == pidHTML:
		t.html = value
	case id == pidRTF:
		t.rtf = value
	case id == pidLongFilename && kind == typeUnicode:
		t.file().Name = decodeString("utf-16le", value)
	case id == pidLongFilename:
		t.file().Name = decodeString(t.charset, value)
	case id == pidAttachData && kind == typeObject:
		t.file().Data = value[min(len(value), guidSize):]
	case id == pidAttachData:
		t.file().Data = value
	}
}

// rtfDictionary is the initial window of compressed RTF (MS-OXRTFCP).
const rtfDictionary = `{\rtf1\ansi\mac\deff0\deftab720{\fonttbl;}{\f0\fnil \froman \fswiss ` +
	`\fmodern \fscript \fdecor MS Sans SerifSymbolArialTimes New RomanCourier` +
	`{\colortbl\red0\green0\blue0` + "\r\n" + `\par \pard\plain\f0\fs20\b\i\u\tab\tx`

// expandRTF decompresses RTF. It returns nil if the data is damaged or too large.
func expandRTF(data []byte) (out []byte) {
	const headSize, windowSize, maxRTF = 16, 4096, 16 << 20
	c := &cursor{rest: data}
	if bytes.Contains(c.take(headSize), []byte("MELA")) { // not compressed
		return c.rest
	}
	var window [windowSize]byte
	at := copy(window[:], rtfDictionary)
	put := func(b byte) { window[at], at, out = b, (at+1)%windowSize, append(out, b) }
	for !c.failed && len(out) < maxRTF {
		for control := c.number(1) | 1<<8; control > 1; control >>= 1 {
			if control&1 == 0 {
				put(byte(c.number(1)))
				continue
			}
			reference := int(c.number(1)<<8 | c.number(1))
			if reference>>4 == at {
				return out
			}
			for i := range reference&15 + 2 {
				put(window[(reference>>4+i)%windowSize])
			}
		}
	}
	return nil
}
