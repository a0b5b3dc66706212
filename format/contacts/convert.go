package contacts

import (
	"slices"
	"strings"

	"trivet/format/contentline"
)

// Apple's programs write a date without a year in version 3.0 with this year and this parameter.
const (
	noYear   = "1604"
	omitYear = "X-APPLE-OMIT-YEAR"
)

// Convert converts the card to a vCard version. It rewrites images, groups, preferences, telephone
// numbers and birthdays without a year, and leaves other properties unchanged.
func (c *Card) Convert(version string) {
	c.setVersion(version)
	for _, p := range c.All("PHOTO", "LOGO") {
		if mediaType, encoded := inlineImage(p); encoded != "" {
			writeImage(p, version, mediaType, encoded)
		} else {
			p.SetParam("VALUE", "uri")
		}
	}
	for _, p := range c.Properties {
		if version == Version4 {
			toVersion4(p)
		} else {
			toVersion3(p)
		}
	}
}

// Types returns the TYPE parameters of a property, in lower case: work, cell.
func Types(p *contentline.Property) []string {
	return strings.FieldsFunc(strings.ToLower(p.Param("TYPE")),
		func(r rune) bool { return r == ',' })
}

func toVersion4(p *contentline.Property) {
	if p.Name == applePrefix+"KIND" || p.Name == applePrefix+"MEMBER" {
		p.Name = strings.TrimPrefix(p.Name, applePrefix)
	}
	types := Types(p)
	if at := slices.Index(types, "pref"); at >= 0 {
		p.SetParam("TYPE", slices.Delete(types, at, at+1)...).SetParam("PREF", "1")
	}
	if year := p.Param(omitYear); year != "" && strings.HasPrefix(p.Value, year) {
		p.SetParam(omitYear).Value = "--" + strings.ReplaceAll(p.Value[len(year):], "-", "")
	}
}

func toVersion3(p *contentline.Property) {
	switch p.Name {
	case "KIND", "MEMBER":
		p.Name = applePrefix + p.Name
	case "TEL":
		p.SetParam("VALUE").Value = strings.TrimPrefix(p.Value, "tel:")
	case "BDAY":
		if day := strings.ReplaceAll(p.Value, "-", ""); len(day) == 4 && p.Value[0] == '-' {
			p.SetParam(omitYear, noYear).Value = noYear + "-" + day[:2] + "-" + day[2:]
		}
	}
	if p.Param("PREF") == "1" {
		p.SetParam("TYPE", append(Types(p), "pref")...)
	}
	p.SetParam("PREF")
}
