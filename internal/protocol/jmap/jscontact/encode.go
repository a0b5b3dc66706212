package jscontact

import (
	"cmp"
	"errors"
	"maps"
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
// vCard, and its lines for everything that has not changed. previous may be nil.
func Encode(card Object, previous *contacts.Card) ([]byte, error) {
	previous = cmp.Or(previous, &contacts.Card{})
	e := newEncoder(card, previous)
	for _, l := range previous.Properties {
		e.keepOrReplace(l)
	}
	e.addMissing()
	e.pinKeys()
	vcard := &e.vcard.Component
	written, err := contacts.Parse(vcard.Bytes())
	if err != nil || incomplete(written) || incomplete(previous) {
		return nil, ErrLossy
	}
	vcard.Properties = append(vcard.Properties, patchLines("", decodeLines(written).card, card)...)
	return vcard.Bytes(), nil
}

func incomplete(c *contacts.Card) bool { return c.Shortened || len(c.Omissions) > 0 }

type encoder struct {
	vcard   contacts.Card // the result
	version string

	sources       map[*line]part // of the previous vCard
	before, after map[part]any
	changed       map[string]bool // by property
	done          map[part]bool
	groups        map[string]bool // those of the previous vCard
	lastGroup     int
}

func newEncoder(card Object, previous *contacts.Card) *encoder {
	old := decodeLines(previous)
	old.applyPatches()
	e := &encoder{version: contacts.Version3, sources: old.sources, before: partsOf(old.card), after: partsOf(card),
		changed: map[string]bool{}, done: map[part]bool{}, groups: map[string]bool{}}
	if previous.Text("VERSION") == contacts.Version4 {
		e.version = contacts.Version4
	}
	e.vcard.Kind = "VCARD"
	e.vcard.Add("VERSION", e.version)
	for _, property := range slices.Concat(keys(card), keys(old.card)) {
		e.changed[property] = !reflect.DeepEqual(card[property], old.card[property])
	}
	if object(card["name"])["full"] == nil { // FN then depends on other properties
		e.changed["name"] = true
	}
	for _, l := range previous.Properties {
		e.groups[strings.ToLower(l.Group)] = true
	}
	return e
}

// partsOf returns the values of a Card's parts. Those of the name are lines already.
func partsOf(card Object) map[part]any {
	all := map[part]any{}
	for _, l := range encodeName(card) {
		all[part{"name", l.Name}] = l
	}
	for property, value := range card {
		if hasEntries(property) || property == "members" || property == "relatedTo" {
			for key, entry := range object(value) {
				all[part{property, key}] = entry
			}
		} else if property != "name" {
			all[part{property: property}] = value
		}
	}
	return all
}

// keepOrReplace adds a line of the previous vCard, or the lines that take its place.
func (e *encoder) keepOrReplace(l *line) {
	switch p := e.sources[l]; {
	case p.property == "" || p.property == patchSource:
	case !e.changed[p.property], e.after[p] != nil && reflect.DeepEqual(e.before[p], e.after[p]):
		e.vcard.Properties = append(e.vcard.Properties, l)
		e.done[p] = true
	case e.after[p] != nil && !e.done[p]:
		e.add(p)
	}
}

// addMissing adds the parts that had no line.
func (e *encoder) addMissing() {
	for _, p := range slices.SortedFunc(maps.Keys(e.after), func(a, b part) int {
		return cmp.Or(cmp.Compare(a.property, b.property), cmp.Compare(a.key, b.key))
	}) {
		if !e.done[p] && (e.changed[p.property] || needsLine(p, e.after[p])) {
			e.add(p)
		}
	}
}

// pinKeys gives a PROP-ID to each kept line whose generated key would change, as it does when an
// earlier entry is removed.
func (e *encoder) pinKeys() {
	now := decodeLines(&e.vcard).sources
	for i, l := range e.vcard.Properties {
		if _, isEntry := entryRuleFor(l); isEntry && e.sources[l].key != "" && e.sources[l] != now[l] {
			e.vcard.Properties[i] = l.Clone().SetParam("PROP-ID", e.sources[l].key)
		}
	}
}

// add writes new lines for a part.
func (e *encoder) add(p part) {
	e.done[p] = true
	if p.property != "vCardProps" {
		e.vcard.Properties = append(e.vcard.Properties, convert(e.encode(p), e.version)...)
		return
	}
	for _, item := range list(e.after[p]) {
		if l := fromJCard(list(item)); l != nil {
			e.vcard.Properties = append(e.vcard.Properties, l)
		}
	}
}

func (e *encoder) encode(p part) []*line {
	value := e.after[p]
	for _, r := range scalarRules {
		if r.property == p.property && r.encode(text(value)) != "" {
			return []*line{{Name: r.name, Value: contentline.Escape(r.encode(text(value)))}}
		}
	}
	switch names := keys(object(value)); {
	case p.property == "name":
		return []*line{value.(*line)}
	case p.property == "keywords" && names != nil:
		for i, keyword := range names {
			names[i] = contentline.Escape(keyword)
		}
		return []*line{{Name: "CATEGORIES", Value: strings.Join(names, ",")}}
	}
	return e.encodeEntry(p.property, p.key, object(value))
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
	l := entryLine(property, entry)
	if l == nil {
		return nil
	}
	l.SetParam("PROP-ID", key)
	if r, _ := entryRuleFor(l); text(entry["label"]) == "" || !r.allows("label") {
		return []*line{l}
	}
	return []*line{l, e.label(l, text(entry["label"]))}
}

// label returns the line that labels another, which it puts into a group.
func (e *encoder) label(l *line, label string) *line {
	for free := l.Group != ""; !free; free = !e.groups[l.Group] {
		e.lastGroup++
		l.Group = labelGroup + strconv.Itoa(e.lastGroup)
	}
	return &line{Group: l.Group, Name: "X-ABLABEL", Value: contentline.Escape(label)}
}
