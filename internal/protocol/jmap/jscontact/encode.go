package jscontact

import (
	"cmp"
	"errors"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"trivet/format/contacts"
	"trivet/format/contentline"
)

// labelGroup starts the names of groups that only tie a label to its line.
const labelGroup = "label"

// ErrLossy means that a vCard cannot be written without losing data.
var ErrLossy = errors.New("the card has lines that are unreadable or too long; " +
	"correct it by CardDAV, or create it anew")

// Encode returns a vCard for which [Decode] returns the Card. It keeps the version of the previous
// vCard, and its lines for all properties that have not changed. previous may be nil.
func Encode(card Object, previous *contacts.Card) ([]byte, error) {
	previous = cmp.Or(previous, &contacts.Card{})
	e := newEncoder(card, previous)
	vcard := &contentline.Component{Kind: "VCARD"}
	vcard.Add("VERSION", e.version)
	for _, l := range previous.Properties {
		if property := e.old.sources[l]; e.changed[property] {
			vcard.Properties = append(vcard.Properties, e.once(property)...)
		} else if property != "" && property != patchSource {
			vcard.Properties = append(vcard.Properties, l)
		}
	}
	for _, property := range keys(e.changed) {
		vcard.Properties = append(vcard.Properties, e.once(property)...)
	}
	written, err := contacts.Parse(vcard.Bytes())
	if err != nil || incomplete(written) || incomplete(previous) {
		return nil, ErrLossy
	}
	vcard.Properties = append(vcard.Properties, patchLines("", decodeLines(written).card, card)...)
	return vcard.Bytes(), nil
}

func incomplete(c *contacts.Card) bool { return c.Shortened || len(c.Omissions) > 0 }

type encoder struct {
	card          Object
	old           *decoder
	version       string
	changed, done map[string]bool // by property
	groups        map[string]bool // those of the previous vCard
	lastGroup     int
}

func newEncoder(card Object, previous *contacts.Card) *encoder {
	e := &encoder{card: card, old: decodeLines(previous), version: contacts.Version3,
		changed: map[string]bool{}, done: map[string]bool{}, groups: map[string]bool{}}
	if previous.Text("VERSION") == contacts.Version4 {
		e.version = contacts.Version4
	}
	e.old.applyPatches()
	for _, property := range slices.Concat(keys(card), keys(e.old.card)) {
		if !reflect.DeepEqual(card[property], e.old.card[property]) {
			e.changed[property] = true
		}
	}
	if object(card["name"])["full"] == nil { // FN then depends on other properties
		e.changed["name"] = true
	}
	for _, l := range previous.Properties {
		e.groups[strings.ToLower(l.Group)] = true
	}
	return e
}

// once returns the new lines of a property, unless it has returned them before.
func (e *encoder) once(property string) (lines []*line) {
	if e.done[property] {
		return nil
	}
	if e.done[property] = true; property != "vCardProps" {
		return convert(e.encode(property), e.version)
	}
	for _, item := range list(e.card[property]) {
		if l := fromJCard(list(item)); l != nil {
			lines = append(lines, l)
		}
	}
	return lines
}

func (e *encoder) encode(property string) (lines []*line) {
	value := e.card[property]
	for _, r := range scalarRules {
		if r.property == property && r.encode(text(value)) != "" {
			return []*line{{Name: r.name, Value: contentline.Escape(r.encode(text(value)))}}
		}
	}
	switch names := keys(object(value)); {
	case property == "name":
		return encodeName(e.card)
	case property == "keywords" && names != nil:
		for i, keyword := range names {
			names[i] = contentline.Escape(keyword)
		}
		return []*line{{Name: "CATEGORIES", Value: strings.Join(names, ",")}}
	default:
		for _, key := range names {
			lines = append(lines, e.encodeEntry(property, key, object(object(value)[key]))...)
		}
		return lines
	}
}

func (e *encoder) encodeEntry(property, key string, entry Object) []*line {
	switch isURI := strings.Contains(key, ":"); {
	case property == "members" && isURI:
		return []*line{{Name: "MEMBER", Value: escapeURI(key)}}
	case property == "members":
		return []*line{{Name: "MEMBER", Value: uuidPrefix + escapeURI(key)}}
	case property == "relatedTo":
		l := &line{Name: "RELATED", Value: escapeURI(key)}
		if !isURI {
			l.SetParam("VALUE", "text").Value = contentline.Escape(key)
		}
		return []*line{l.SetParam("TYPE", keys(object(entry["relation"]))...)}
	}
	for _, r := range entryRules {
		l := &line{Name: r.name}
		if r.property == property && cmp.Or(text(entry["kind"]), r.kind) == r.kind && r.encode(entry, l) {
			r.encodeParameters(entry, l)
			if l.SetParam("PROP-ID", key); text(entry["label"]) == "" || !r.allows("label") {
				return []*line{l}
			}
			return []*line{l, e.label(l, text(entry["label"]))}
		}
	}
	return nil
}

// label returns the line that labels another, which it puts into a group.
func (e *encoder) label(l *line, label string) *line {
	for free := l.Group != ""; !free; free = !e.groups[l.Group] {
		e.lastGroup++
		l.Group = labelGroup + strconv.Itoa(e.lastGroup)
	}
	return &line{Group: l.Group, Name: "X-ABLABEL", Value: contentline.Escape(label)}
}
