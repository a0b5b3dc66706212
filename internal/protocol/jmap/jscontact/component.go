package jscontact

import (
	"cmp"
	"slices"
	"strings"

	"trivet/format/contentline"
)

// The kinds of the fields of N and ADR. RFC 9554 has added those in the second lines, whose values
// also stand in the older fields.
var (
	nameKinds = []string{"surname", "given", "given2", "title", "credential",
		"surname2", "generation"}
	addressKinds = []string{"postOfficeBox", "apartment", "name", "locality", "region", "postcode", "country",
		"room", "apartment", "floor", "number", "name", "building", "block", "subdistrict", "district",
		"landmark", "direction"}
)

// The kinds that are written to each of the older fields, which every program reads.
var (
	nameFields    = []string{"surname surname2", "given", "given2", "title", "generation credential"}
	addressFields = []string{"postOfficeBox", "room floor apartment building",
		"number name block direction landmark subdistrict district", "locality", "region", "postcode", "country"}
)

func decodeComponents(values, kinds []string, into Object) bool {
	if len(values) > len(kinds) && cmp.Or(values[len(kinds):]...) != "" {
		return false
	}
	for i, value := range values {
		if value != "" {
			into["components"] = append(list(into["components"]), Object{"kind": kinds[i], "value": value})
		}
	}
	return true
}

func encodeComponents(from Object, fields []string) string {
	var values []string
	for _, kinds := range fields {
		values = append(values, strings.Join(Components(from, strings.Fields(kinds)...), " "))
	}
	return contentline.Escape(values...)
}

func decodeAddress(l *line, o Object) bool {
	values := l.Split(';')
	if len(values) > len(addressFields) && cmp.Or(values[len(addressFields):]...) != "" {
		values[1], values[2] = "", ""
	}
	return decodeComponents(values, addressKinds, o) &&
		cmp.Or(cmp.Or(values...), l.Param("LABEL"), l.Param("GEO"), l.Param("CC"), l.Param("TZ")) != ""
}

func encodeAddress(o Object, l *line) bool {
	l.Value = encodeComponents(o, addressFields)
	return true
}

func decodeName(l *line, name Object) bool {
	values := l.Split(';')
	for newer, older := range map[int]int{5: 0, 6: 4} {
		if newer < len(values) && values[newer] != "" {
			values[older] = strings.Trim(strings.Replace(values[older], values[newer], "", 1), " ,")
		}
	}
	if !decodeComponents(values, nameKinds, name) {
		return false
	}
	if rest := jCardParameters(l); len(rest) > 0 {
		name["vCardParams"] = rest
	}
	return true
}

func encodeName(card Object) []*line {
	name := object(card["name"])
	full := &line{Name: "FN", Value: contentline.Escape(text(name["full"]))}
	if full.Value == "" {
		full.SetParam("DERIVED", "TRUE").Value = contentline.Escape(displayName(card))
	}
	parts := &line{Name: "N", Value: encodeComponents(name, nameFields)}
	setJCardParameters(parts, object(name["vCardParams"]))
	return []*line{full, parts}
}

// displayName returns the FN of a card that has no full name.
func displayName(card Object) string {
	order := []string{"title", "given", "given2", "surname", "surname2", "generation", "credential"}
	var words []string
	for _, kind := range order {
		words = append(words, Components(card["name"], kind)...)
	}
	if object(card["name"])["isOrdered"] == true {
		words = Components(card["name"], order...)
	}
	return cmp.Or(slices.Concat([]string{strings.Join(words, " ")}, Texts(card, "nicknames", "*", "name"),
		Texts(card, "organizations", "*", "name"), Texts(card, "emails", "*", "address"),
		Texts(card, "phones", "*", "number"))...)
}
