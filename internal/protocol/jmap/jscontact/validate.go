package jscontact

import (
	"maps"
	"slices"
	"strings"

	"trivet/internal/base/lazyregexp"
)

// Valid reports whether a value suits a property of a Card (RFC 9553 section 2). nil stands for a
// missing property. Unknown properties are valid, as section 1.7 requires.
func Valid(property string, value any) bool {
	for name, valid := range cardShape {
		if strings.EqualFold(name, property) {
			return value == nil && !slices.Contains(mandatory, property) || name == property && valid(value)
		}
	}
	return value == nil || propertySyntax.MatchString(property) && property != "extra"
}

var (
	mandatory      = []string{"@type", "version", "uid"}
	propertySyntax = lazyregexp.New(`^([[:alnum:]@]+|[\pL\d.-]+:[^\pC"/~]+)$`)
)

type (
	check = func(any) bool
	shape = map[string]check
)

var cardShape = shape{
	"@type": oneOf("Card"), "version": oneOf("1.0", "2.0"), "uid": isFilled,
	"created": isUTC, "updated": isUTC, "language": isFilled, "prodId": isFilled,
	"kind":    enum("individual group org location device application"),
	"members": isSet, "keywords": isSet, "localizations": mapOf(is[Object]),
	"relatedTo": mapOf(record("Relation", "", shape{"relation": isSet})),
	"name": record("Name", "components full", shape{
		"components": components("NameComponent", nameKinds), "sortAs": mapOf(is[string])}),
	"nicknames": entries("Nickname", "name", nil),
	"organizations": entries("Organization", "name units",
		shape{"units": listOf(record("OrgUnit", "name", nil))}),
	"speakToAs": record("SpeakToAs", "grammaticalGender pronouns",
		shape{"pronouns": entries("Pronouns", "pronouns", nil)}),
	"titles":              entries("Title", "name", shape{"kind": enum("title role")}),
	"emails":              entries("EmailAddress", "address", nil),
	"onlineServices":      entries("OnlineService", "uri user", shape{"service": is[string]}),
	"phones":              entries("Phone", "number", shape{"features": isSet}),
	"preferredLanguages":  entries("LanguagePref", "language", nil),
	"calendars":           entries("Calendar", "kind, uri", shape{"kind": enum("calendar freeBusy")}),
	"schedulingAddresses": entries("SchedulingAddress", "uri", nil),
	"addresses": entries("Address", "components coordinates countryCode full timeZone",
		shape{"components": components("AddressComponent", addressKinds)}),
	"cryptoKeys":  entries("CryptoKey", "uri", nil),
	"directories": entries("Directory", "kind, uri", shape{"kind": enum("directory entry")}),
	"links":       entries("Link", "uri", shape{"kind": enum("contact")}),
	"media":       entries("Media", "kind, uri", shape{"kind": enum("photo sound logo")}),
	"anniversaries": entries("Anniversary", "kind, date",
		shape{"kind": enum("birth death wedding"), "date": isDate, "place": is[Object]}),
	"notes":        entries("Note", "note", shape{"created": isUTC, "author": is[Object]}),
	"personalInfo": entries("PersonalInfo", "kind, value", shape{"kind": enum("expertise hobby interest")}),
	"vCardProps": listOf(func(v any) bool {
		return fromJCard(list(v)) != nil || len(list(v)) == 4 && list(v)[0] == "version"
	}),
}

func is[T any](v any) bool { _, ok := v.(T); return ok }
func isFilled(v any) bool  { return strings.TrimSpace(text(v)) != "" }
func isUTC(v any) bool     { return strings.HasSuffix(text(v), "Z") && encodeTimestamp(text(v)) != "" }
func isSet(v any) bool     { return mapOf(func(v any) bool { return v == true })(v) }

func isDate(v any) bool {
	partial := shape{"year": between(0, 9999), "month": between(1, 12), "day": between(1, 31)}
	return record("Timestamp", "@type, utc", shape{"utc": isUTC})(v) ||
		record("PartialDate", "year day", partial)(v) && encodeDate(Object{"date": v}, &line{})
}

func between(least, most int) check {
	return func(v any) bool { return v == float64(number(v)) && least <= number(v) && number(v) <= most }
}

func oneOf(values ...string) check {
	return func(v any) bool { return slices.Contains(values, text(v)) }
}

// enum accepts the given words and vendor-specific values.
func enum(words string) check {
	known := oneOf(strings.Fields(words)...)
	return func(v any) bool { return known(v) || strings.Contains(text(v), ":") }
}

func listOf(valid check) check {
	return func(v any) bool {
		return is[[]any](v) && !slices.ContainsFunc(list(v), func(item any) bool { return !valid(item) })
	}
}

func mapOf(valid check) check {
	return func(v any) bool { return is[Object](v) && listOf(valid)(slices.Collect(maps.Values(object(v)))) }
}

// record checks an object of a type. needs lists groups of properties, separated by commas; one of
// each group must be present. These are strings unless own says otherwise.
func record(name, needs string, own shape) check {
	all := shape{}
	for property := range strings.FieldsSeq(strings.ReplaceAll(needs, ",", "")) {
		all[property] = is[string]
	}
	maps.Copy(all, shape{"@type": oneOf(name), "contexts": isSet, "pref": between(1, 100),
		"label": is[string], "mediaType": is[string], "isOrdered": is[bool], "vCardParams": is[Object]})
	maps.Copy(all, own)
	return func(v any) bool {
		present := func(property string) bool { return object(v)[property] != nil }
		for property, valid := range all {
			if present(property) && !valid(object(v)[property]) {
				return false
			}
		}
		for group := range strings.SplitSeq(needs, ",") {
			if group != "" && !slices.ContainsFunc(strings.Fields(group), present) {
				return false
			}
		}
		return is[Object](v)
	}
}

// entries checks a map from ids to records.
func entries(name, needs string, own shape) check {
	valid := mapOf(record(name, needs, own))
	return func(v any) bool {
		return valid(v) && !slices.ContainsFunc(keys(object(v)), func(id string) bool { return !idSyntax.MatchString(id) })
	}
}

func components(name string, kinds []string) check {
	return listOf(record(name, "kind, value", shape{"kind": enum("separator " + strings.Join(kinds, " "))}))
}
