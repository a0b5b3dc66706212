package jscontact

import (
	"slices"
	"strconv"
	"strings"

	"trivet/format/contacts"
	"trivet/format/contentline"
	"trivet/internal/base/lazyregexp"
)

// parameterRules maps an entry's properties to vCard parameters.
var parameterRules = map[string]string{"mediaType": "MEDIATYPE", "service": "SERVICE-TYPE",
	"user": "USERNAME", "full": "LABEL", "countryCode": "CC", "coordinates": "GEO", "timeZone": "TZ"}

// typeRules maps the values of TYPE to a set in an entry, and to a member of that set.
var typeRules = map[string]struct{ set, member string }{
	"home": {"contexts", "private"}, "work": {"contexts", "work"},
	"billing": {"contexts", "billing"}, "delivery": {"contexts", "delivery"},
	"cell": {"features", "mobile"}, "fax": {"features", "fax"}, "pager": {"features", "pager"},
	"text": {"features", "text"}, "textphone": {"features", "textphone"},
	"video": {"features", "video"}, "voice": {"features", "voice"},
	"main-number": {"features", "main-number"},
}

// vCardName matches the name of a property, a parameter or a group.
var vCardName = lazyregexp.New(`^[\w-]+$`)

// decodeParameters moves a line's parameters into its entry.
func (r entryRule) decodeParameters(l *line, entry Object) {
	l.SetParam("TYPE", slices.DeleteFunc(contacts.Types(l), func(value string) bool {
		rule, known := typeRules[value]
		if known = known && r.allows(rule.set); known {
			child(entry, rule.set)[rule.member] = true
		}
		return known
	})...)
	if pref, _ := strconv.Atoi(l.Param("PREF")); r.allows("pref") && 1 <= pref && pref <= 100 {
		entry["pref"] = float64(pref)
		l.SetParam("PREF")
	}
	for property, name := range parameterRules {
		if value := l.Param(name); value != "" && r.allows(property) {
			entry[property] = value
			l.SetParam(name)
		}
	}
	if rest := jCardParameters(l.SetParam("VALUE").SetParam("PROP-ID")); len(rest) > 0 {
		entry["vCardParams"] = rest
	}
}

func (r entryRule) encodeParameters(entry Object, l *line) {
	setJCardParameters(l, object(entry["vCardParams"]))
	types := contacts.Types(l)
	for _, value := range keys(typeRules) {
		if rule := typeRules[value]; r.allows(rule.set) && object(entry[rule.set])[rule.member] == true {
			types = append(types, value)
		}
	}
	l.SetParam("TYPE", types...)
	if pref := number(entry["pref"]); pref > 0 && r.allows("pref") {
		l.SetParam("PREF", strconv.Itoa(pref))
	}
	for _, property := range keys(parameterRules) {
		if r.allows(property) {
			l.SetParam(parameterRules[property], text(entry[property]))
		}
	}
}

// jCardParameters returns a line's parameters and group as in jCard (RFC 7095 section 3.4).
func jCardParameters(l *line) Object {
	all := Object{}
	for _, p := range l.Params {
		name := strings.ToLower(p.Name)
		for _, value := range p.Values {
			all[name] = append(list(all[name]), strings.ToValidUTF8(value, "\ufffd"))
		}
	}
	for name, values := range all {
		if len(list(values)) == 1 {
			all[name] = list(values)[0]
		}
	}
	if l.Group != "" {
		all["group"] = l.Group
	}
	return all
}

func setJCardParameters(l *line, all Object) {
	for _, name := range keys(all) {
		values := append(Texts(all[name]), Texts(all[name], "*")...)
		switch {
		case len(values) == 0 || !vCardName.MatchString(name):
		case name != "group":
			l.Params = append(l.Params, contentline.Param{Name: strings.ToUpper(name), Values: values})
		case vCardName.MatchString(values[0]):
			l.Group = values[0]
		}
	}
}

// toJCard returns a line as an item of vCardProps. The type "unknown" keeps the value as written.
func toJCard(l *line) any {
	return []any{strings.ToLower(l.Name), jCardParameters(l), "unknown", strings.ToValidUTF8(l.Value, "\ufffd")}
}

// fromJCard returns the line for an item of vCardProps, or nil if that cannot be one.
func fromJCard(item []any) *line {
	if len(item) < 4 {
		return nil
	}
	l := &line{Name: strings.ToUpper(text(item[0]))}
	if !vCardName.MatchString(l.Name) || slices.Contains([]string{"BEGIN", "END", "VERSION"}, l.Name) {
		return nil
	}
	setJCardParameters(l, object(item[1]))
	var values []string
	for _, value := range item[3:] {
		if item[2] == "text" {
			value = contentline.Escape(append(Texts(value), Texts(value, "*")...)...)
		}
		values = append(values, text(value))
	}
	l.Value = strings.Join(values, ",")
	return l
}
