package jscontact

import (
	"cmp"
	"slices"
	"strings"

	"trivet/format/contentline"
)

// codec converts between a line's value and the properties of an object. Both functions report
// whether the other side has a form for it.
type codec struct {
	decode func(*line, Object) bool
	encode func(Object, *line) bool
}

// entryRule maps a vCard property to the entries of a JSContact map, such as emails.
type entryRule struct {
	name, property string
	kind           string // the entries' kind, if the map holds several
	codec
	has string // those of label, contexts, features and parameterRules that the entries have
}

const (
	channel  = "contexts pref label"
	resource = channel + " mediaType"
)

// entryRules has the rule for an entry without a kind first.
var entryRules = []entryRule{
	{"EMAIL", "emails", "", textIn("address"), channel},
	{"TEL", "phones", "", codec{textIn("number").decode, encodePhone}, channel + " features"},
	{"ADR", "addresses", "", codec{decodeAddress, encodeAddress},
		"contexts pref full countryCode coordinates timeZone"},
	{"NICKNAME", "nicknames", "", textIn("name"), "contexts pref"},
	{"ORG", "organizations", "", codec{decodeOrganization, encodeOrganization}, "contexts"},
	{"TITLE", "titles", "title", textIn("name"), ""},
	{"ROLE", "titles", "role", textIn("name"), ""},
	{"NOTE", "notes", "", textIn("note"), ""},
	{"BDAY", "anniversaries", "birth", dateCodec, ""},
	{"ANNIVERSARY", "anniversaries", "wedding", dateCodec, ""},
	{"DEATHDATE", "anniversaries", "death", dateCodec, ""},
	{"URL", "links", "", uriCodec, resource},
	{"CONTACT-URI", "links", "contact", uriCodec, resource},
	{"IMPP", "onlineServices", "", codec{decodeIMPP, encodeIMPP}, channel + " service user"},
	{"SOCIALPROFILE", "onlineServices", "", uriCodec, channel + " service user"},
	{"LANG", "preferredLanguages", "", textIn("language"), "contexts pref"},
	{"PHOTO", "media", "photo", uriCodec, resource},
	{"LOGO", "media", "logo", uriCodec, resource},
	{"SOUND", "media", "sound", uriCodec, resource},
	{"KEY", "cryptoKeys", "", uriCodec, resource},
	{"CALURI", "calendars", "calendar", uriCodec, resource},
	{"FBURL", "calendars", "freeBusy", uriCodec, resource},
	{"CALADRURI", "schedulingAddresses", "", uriCodec, channel},
	{"SOURCE", "directories", "entry", uriCodec, resource},
	{"ORG-DIRECTORY", "directories", "directory", uriCodec, resource},
	{"EXPERTISE", "personalInfo", "expertise", textIn("value"), "label"},
	{"HOBBY", "personalInfo", "hobby", textIn("value"), "label"},
	{"INTEREST", "personalInfo", "interest", textIn("value"), "label"},
}

func entryRuleFor(l *line) (entryRule, bool) {
	for _, r := range entryRules {
		if r.name == l.Name {
			return r, true
		}
	}
	return entryRule{}, false
}

// hasEntries reports whether a property is a map that entryRules convert.
func hasEntries(property string) bool {
	return slices.ContainsFunc(entryRules, func(r entryRule) bool { return r.property == property })
}

// entryLine returns the line for an entry, without its key and label, or nil if it has none.
func entryLine(property string, entry Object) *line {
	for _, r := range entryRules {
		l := &line{Name: r.name}
		if r.property == property && cmp.Or(text(entry["kind"]), r.kind) == r.kind && r.encode(entry, l) {
			r.encodeParameters(entry, l)
			return l
		}
	}
	return nil
}

func (r entryRule) allows(property string) bool {
	return strings.Contains(" "+r.has+" ", " "+property+" ")
}

func textIn(property string) codec {
	return codec{
		func(l *line, o Object) bool {
			o[property] = l.Text()
			return l.Text() != ""
		},
		func(o Object, l *line) bool {
			l.Value = contentline.Escape(text(o[property]))
			return l.Text() != ""
		},
	}
}

// escapeURI leaves commas and semicolons alone, as the value type uri requires.
var escapeURI = strings.NewReplacer(`\`, `\\`, "\n", `\n`).Replace

var uriCodec = codec{
	func(l *line, o Object) bool {
		return l.Param("ENCODING") == "" && !strings.EqualFold(l.Param("VALUE"), "text") &&
			textIn("uri").decode(l, o)
	},
	func(o Object, l *line) bool {
		l.Value = escapeURI(text(o["uri"]))
		return l.Text() != ""
	},
}

func encodePhone(o Object, l *line) bool {
	if number := text(o["number"]); strings.HasPrefix(number, "tel:") {
		l.SetParam("VALUE", "uri").Value = escapeURI(number)
		return true
	}
	return textIn("number").encode(o, l)
}

func decodeIMPP(l *line, o Object) bool {
	o["vCardName"] = "impp"
	return uriCodec.decode(l, o)
}

func encodeIMPP(o Object, l *line) bool { return o["vCardName"] == "impp" && uriCodec.encode(o, l) }

func decodeOrganization(l *line, o Object) bool {
	for i, name := range l.Split(';') {
		if name != "" && i == 0 {
			o["name"] = name
		} else if name != "" {
			o["units"] = append(list(o["units"]), Object{"name": name})
		}
	}
	return len(o) > 0
}

func encodeOrganization(o Object, l *line) bool {
	names := append([]string{text(o["name"])}, Texts(o, "units", "*", "name")...)
	l.Value = contentline.Escape(names...)
	return cmp.Or(names...) != ""
}
