package jscontact

import (
	"bytes"
	"slices"
	"strings"

	"trivet/format/contacts"
	"trivet/format/contentline"
	"trivet/internal/base/lazyregexp"
)

// Repair returns a vCard without the JSPROP lines that only copy other lines, or nil if it has none.
// Cards that JMAP edited before feature level 11 may have them. [Decode] ignores such lines, because
// they would bring back what another program has changed or deleted.
func Repair(data []byte) []byte {
	if !bytes.Contains(data, []byte("JSPROP")) {
		return nil
	}
	vcard, err := contacts.Parse(data)
	if err != nil || incomplete(vcard) {
		return nil
	}
	d := decodeLines(vcard)
	copies := d.copies()
	if len(copies) == 0 {
		return nil
	}
	vcard.Properties = slices.DeleteFunc(vcard.Properties, func(l *line) bool {
		return d.sources[l].property == patchSource && copies[d.sources[l].key]
	})
	return vcard.Bytes()
}

// copies returns the paths of the patches that copy entries from one generated key to another.
//
// Such a map has a patch that adds an entry which would fit a line. Its other patches belong to the
// copying too, unless they amend a line with a PROP-ID or add an entry that fits no line.
func (d *decoder) copies() map[string]bool {
	paths, affected := map[string]bool{}, map[string]bool{}
	for _, p := range d.patches {
		if entry, adds := p.entry(); adds && needsLine(entry, p.value) {
			paths[p.path] = true
			affected[entry.property] = true
		}
	}
	for _, p := range d.patches {
		if entry, adds := p.entry(); affected[entry.property] && p.base != "" && !adds && !d.taken[entry] {
			paths[p.path] = true
		}
	}
	return paths
}

// entry returns the entry that a patch is for, and whether [Encode] wrote the patch to add it.
func (p patch) entry() (_ part, adds bool) {
	property, rest, _ := strings.Cut(p.path, "/")
	key, _, inside := strings.Cut(rest, "/")
	return part{property, key}, !inside && p.base == digest(nil)
}

var generatedKey = lazyregexp.New(`^k\d+$`)

// needsLine reports whether an entry would count as a copy if it were in a patch: its key is one that
// the decoder generates, and it can be read back from a line.
func needsLine(p part, entry any) bool {
	if !generatedKey.MatchString(p.key) {
		return false
	}
	l := entryLine(p.property, object(entry))
	if l == nil {
		return false
	}
	alone := contentline.Component{Kind: "VCARD", Properties: convert([]*line{l}, contacts.Version3)}
	vcard, err := contacts.Parse(alone.Bytes())
	return err == nil && decodeLines(vcard).card[p.property] != nil
}
