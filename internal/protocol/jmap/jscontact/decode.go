package jscontact

import (
	"slices"
	"strconv"
	"strings"

	"trivet/format/contacts"
	"trivet/format/contentline"
	"trivet/internal/base/lazyregexp"
)

const uuidPrefix = "urn:uuid:"

var idSyntax = lazyregexp.New(`^[\w-]{1,255}$`)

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

// part identifies the data of one line: a property of the Card, and a key if the property takes
// several lines. The keys of the name are FN and N.
type part struct{ property, key string }

type decoder struct {
	card    Object
	sources map[*line]part // where each line went
	patches []patch

	uid    string
	labels map[string]*line // the unused X-ABLABEL of each group
	taken  map[part]bool    // the values of PROP-ID
	counts map[string]int   // the last generated key of each map
	seen   map[string]bool  // the names of earlier lines
}

// decodeLines converts a vCard, but leaves its JSPROP lines unapplied.
func decodeLines(vcard *contacts.Card) *decoder {
	d := &decoder{card: Object{"@type": "Card", "version": "1.0"}, sources: map[*line]part{},
		uid: vcard.Text("UID"), labels: map[string]*line{}, taken: map[part]bool{},
		counts: map[string]int{}, seen: map[string]bool{}}
	for _, l := range vcard.Properties {
		if r, found := entryRuleFor(l); found {
			d.taken[part{r.property, l.Param("PROP-ID")}] = true
		}
		if l.Name == "X-ABLABEL" && l.Group != "" {
			d.labels[strings.ToLower(l.Group)] = l
		}
	}
	for i, l := range convert(vcard.Clone().Properties, contacts.Version4) {
		if p := d.decode(l); p.property != "" {
			d.sources[vcard.Properties[i]] = p
		}
		d.seen[l.Name] = true
	}
	for _, l := range vcard.Properties {
		if d.sources[l].property == "" && l.Name != "VERSION" {
			d.sources[l] = part{property: "vCardProps"}
			d.card["vCardProps"] = append(list(d.card["vCardProps"]), toJCard(l))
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

// decode adds a line to the card and returns its part, or the zero value.
func (d *decoder) decode(l *line) part {
	first := !d.seen[l.Name]
	switch {
	case l.Name == "JSPROP":
		return d.decodePatch(l)
	case l.Name == "N" && first && decodeName(l, child(d.card, "name")):
		return part{"name", l.Name}
	case l.Name == "FN" && first:
		if l.Text() != "" {
			child(d.card, "name")["full"] = l.Text()
		}
		return part{"name", l.Name}
	case l.Text() == "":
		return part{}
	}
	for _, r := range scalarRules {
		if r.name == l.Name && first && r.decode(l.Text()) != "" {
			d.card[r.property] = r.decode(l.Text())
			return part{property: r.property}
		}
	}
	if r, found := entryRuleFor(l); found {
		return d.decodeEntry(r, l)
	}
	return d.decodeKey(l)
}

// decodeKey converts the lines whose values become the keys of a map.
func (d *decoder) decodeKey(l *line) part {
	switch l.Name {
	case "CATEGORIES":
		for _, keyword := range l.Split(',') {
			child(d.card, "keywords")[keyword] = true
		}
		return part{property: "keywords"}
	case "MEMBER":
		uid := l.Text()
		if !strings.HasPrefix(d.uid, uuidPrefix) { // Apple's UIDs lack the prefix that members have
			uid = strings.TrimPrefix(uid, uuidPrefix)
		}
		child(d.card, "members")[uid] = true
		return part{"members", uid}
	case "RELATED":
		related := child(child(d.card, "relatedTo"), l.Text())
		for _, relation := range contacts.Types(l) {
			child(related, "relation")[relation] = true
		}
		return part{"relatedTo", l.Text()}
	}
	return part{}
}

func (d *decoder) decodeEntry(r entryRule, l *line) part {
	entry := Object{}
	if !r.decode(l, entry) {
		return part{}
	}
	if r.kind != "" {
		entry["kind"] = r.kind
	}
	p := d.newEntry(r.property, l.Param("PROP-ID"))
	if group := strings.ToLower(l.Group); d.labels[group].Text() != "" && r.allows("label") {
		entry["label"] = d.labels[group].Text()
		d.sources[d.labels[group]] = p
		delete(d.labels, group)
		if strings.HasPrefix(group, labelGroup) {
			l.Group = ""
		}
	}
	r.decodeParameters(l, entry)
	child(d.card, r.property)[p.key] = entry
	return p
}

// newEntry chooses the key of an entry: its PROP-ID if possible, or the next free one of its map.
func (d *decoder) newEntry(property, id string) part {
	if idSyntax.MatchString(id) && object(d.card[property])[id] == nil {
		return part{property, id}
	}
	for {
		d.counts[property]++
		if p := (part{property, "k" + strconv.Itoa(d.counts[property])}); !d.taken[p] {
			return p
		}
	}
}
