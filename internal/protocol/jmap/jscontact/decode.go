package jscontact

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"trivet/format/contacts"
	"trivet/format/contentline"
)

const uuidPrefix = "urn:uuid:"

var idSyntax = regexp.MustCompile(`^[\w-]{1,255}$`)

func same(s string) string { return s }

// scalarRule maps a vCard property to a string. Its functions return "" for an invalid value.
type scalarRule struct {
	name, property string
	decode, encode func(string) string
}

var scalarRules = []scalarRule{
	{"UID", "uid", same, same}, {"PRODID", "prodId", same, same}, {"LANGUAGE", "language", same, same},
	{"KIND", "kind", strings.ToLower, same},
	{"CREATED", "created", decodeTimestamp, encodeTimestamp},
	{"REV", "updated", decodeTimestamp, encodeTimestamp},
}

// Decode returns a vCard as a Card.
func Decode(vcard *contacts.Card) Object {
	d := decodeLines(vcard)
	d.applyPatches()
	return d.card
}

type decoder struct {
	card    Object
	sources map[*line]string // the Card's property that each line went into
	patches []patch

	uid    string
	labels map[string]*line // the unused X-ABLABEL of each group
	taken  map[string]bool  // the values of PROP-ID
	counts map[string]int   // the last generated key of each map
	seen   map[string]bool  // the names of earlier lines
}

// decodeLines converts a vCard, but leaves its JSPROP lines unapplied.
func decodeLines(vcard *contacts.Card) *decoder {
	d := &decoder{card: Object{"@type": "Card", "version": "1.0"}, sources: map[*line]string{},
		uid: vcard.Text("UID"), labels: map[string]*line{}, taken: map[string]bool{},
		counts: map[string]int{}, seen: map[string]bool{}}
	for _, l := range vcard.Properties {
		if d.taken[l.Param("PROP-ID")] = true; l.Name == "X-ABLABEL" && l.Group != "" {
			d.labels[strings.ToLower(l.Group)] = l
		}
	}
	for i, l := range convert(vcard.Clone().Properties, contacts.Version4) {
		if property := d.decode(l); property != "" {
			d.sources[vcard.Properties[i]] = property
		}
		d.seen[l.Name] = true
	}
	for _, l := range vcard.Properties {
		if d.sources[l] == "" && l.Name != "VERSION" {
			d.sources[l], d.card["vCardProps"] = "vCardProps", append(list(d.card["vCardProps"]), toJCard(l))
		}
	}
	if len(object(d.card["name"])) == 0 {
		delete(d.card, "name")
	}
	return d
}

// convert changes lines to the forms of a vCard version.
func convert(lines []*line, version string) []*line {
	(&contacts.Card{Component: contentline.Component{Properties: slices.Clone(lines)}}).Convert(version)
	return lines
}

// decode adds a line to the card and returns the property that has it, or "".
func (d *decoder) decode(l *line) string {
	first := !d.seen[l.Name]
	switch {
	case l.Name == "JSPROP":
		return d.decodePatch(l)
	case l.Name == "N" && first && decodeName(l, child(d.card, "name")):
		return "name"
	case l.Name == "FN" && first:
		if l.Text() != "" {
			child(d.card, "name")["full"] = l.Text()
		}
		return "name"
	case l.Text() == "":
		return ""
	}
	for _, r := range scalarRules {
		if r.name == l.Name && first && r.decode(l.Text()) != "" {
			d.card[r.property] = r.decode(l.Text())
			return r.property
		}
	}
	if i := slices.IndexFunc(entryRules, func(r entryRule) bool { return r.name == l.Name }); i >= 0 {
		return d.decodeEntry(entryRules[i], l)
	}
	return d.decodeKey(l)
}

// decodeKey converts the lines whose values become the keys of a map.
func (d *decoder) decodeKey(l *line) string {
	switch l.Name {
	case "CATEGORIES":
		for _, keyword := range l.Split(',') {
			child(d.card, "keywords")[keyword] = true
		}
		return "keywords"
	case "MEMBER":
		uid := l.Text()
		if !strings.HasPrefix(d.uid, uuidPrefix) { // Apple's UIDs lack the prefix that members have
			uid = strings.TrimPrefix(uid, uuidPrefix)
		}
		child(d.card, "members")[uid] = true
		return "members"
	case "RELATED":
		related := child(child(d.card, "relatedTo"), l.Text())
		for _, relation := range contacts.Types(l) {
			child(related, "relation")[relation] = true
		}
		return "relatedTo"
	}
	return ""
}

func (d *decoder) decodeEntry(r entryRule, l *line) string {
	entry := Object{}
	if !r.decode(l, entry) {
		return ""
	}
	if r.kind != "" {
		entry["kind"] = r.kind
	}
	if group := strings.ToLower(l.Group); d.labels[group].Text() != "" && r.allows("label") {
		entry["label"], d.sources[d.labels[group]] = d.labels[group].Text(), r.property
		if delete(d.labels, group); strings.HasPrefix(group, labelGroup) {
			l.Group = ""
		}
	}
	entries, key := child(d.card, r.property), l.Param("PROP-ID")
	for free := idSyntax.MatchString(key) && entries[key] == nil; !free; free = !d.taken[key] {
		d.counts[r.property]++
		key = "k" + strconv.Itoa(d.counts[r.property])
	}
	r.decodeParameters(l, entry)
	entries[key] = entry
	return r.property
}
