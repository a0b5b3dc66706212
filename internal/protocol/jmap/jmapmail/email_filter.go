package jmapmail

import (
	"encoding/json"
	"math"
	"strings"

	"trivet/internal/mail/emails"
	"trivet/internal/mail/filter"
	"trivet/internal/mail/objectid"
	"trivet/internal/protocol/jmap"
)

// The limits of the texts in a filter.
const (
	maxSearchText = 2000 // bytes of each
	maxTerms      = 256  // words and phrases in all
)

var textPlaces = map[string]filter.Place{"text": filter.Visible, "from": filter.From, "to": filter.To,
	"cc": filter.Cc, "bcc": filter.Bcc, "subject": filter.Subject, "body": filter.Body}

// keywordProperties serve as conditions and as sort keys.
var keywordProperties = map[string]func(*emails.View, string) emails.Property{
	"hasKeyword":              (*emails.View).HasKeyword,
	"someInThreadHaveKeyword": (*emails.View).SomeInThread,
	"allInThreadHaveKeyword":  (*emails.View).AllInThread,
}

// opposites has the conditions that negate another.
var opposites = map[string]string{"notKeyword": "hasKeyword", "after": "before", "minSize": "maxSize",
	"noneInThreadHaveKeyword": "someInThreadHaveKeyword"}

var operators = map[string]func(...emails.Condition) emails.Condition{
	"AND": emails.All, "OR": emails.Any, "NOT": emails.None}

// search is a compiled filter with the terms that it looks for and those that it excludes.
type search struct {
	condition        emails.Condition
	wanted, unwanted []filter.Text
}

func (c call) compileFilter(raw json.RawMessage) (search, error) {
	s, err := jmap.CompileFilter(raw, c.compileCondition, join)
	if len(s.wanted)+len(s.unwanted) > maxTerms {
		err = jmap.Errorf("unsupportedFilter", "the filter has more than %d words", maxTerms)
	}
	return s, err
}

func join(operator string, parts []search) (s search) {
	var conditions []emails.Condition
	for _, p := range parts {
		conditions = append(conditions, p.condition)
		s.wanted, s.unwanted = append(s.wanted, p.wanted...), append(s.unwanted, p.unwanted...)
	}
	s.condition = operators[operator](conditions...)
	if operator == "NOT" {
		s.wanted, s.unwanted = s.unwanted, s.wanted
	}
	return s
}

// compileCondition converts one property of a FilterCondition. null counts as omitted.
func (c call) compileCondition(name string, value json.RawMessage) (s search, err error) {
	var text string
	var list []string
	valid := true
	decode := func(into any) { valid = jmap.Unmarshal(value, into) == nil }
	switch {
	case string(value) == "null":
	case opposites[name] != "":
		s, err = c.compileCondition(opposites[name], value)
		s.condition, valid = emails.None(s.condition), err == nil
	case textPlaces[name] != 0:
		decode(&text)
		s, err = searchText(filter.Text{In: textPlaces[name]}, text)
	case keywordProperties[name] != nil:
		decode(&text)
		s.condition, valid = c.view.Where(keywordProperties[name](c.view, text)), emails.ValidKeyword(text)
	case name == "header":
		decode(&list)
		s, err = searchHeader(list)
	case name == "inMailbox":
		decode(&text)
		s.condition = c.view.InMailbox(objectid.ParseMailbox(c.ID(text)))
	case name == "inMailboxOtherThan":
		decode(&list)
		var ids []int64
		for _, id := range list {
			ids = append(ids, objectid.ParseMailbox(c.ID(id)))
		}
		s.condition = c.view.Outside(ids...)
	default:
		s.condition, err = compileAttribute(name, decode)
	}
	if !valid {
		err = jmap.InvalidArguments("the condition %s has an invalid value", name)
	}
	return s, err
}

func compileAttribute(name string, decode func(into any)) (emails.Condition, error) {
	switch name {
	case "before":
		var date jmap.UTCDate
		decode(&date)
		return emails.Matches(filter.Before{Time: date.Time}), nil
	case "maxSize":
		var size uint64
		decode(&size)
		return emails.Matches(filter.Smaller(min(size, math.MaxInt64))), nil
	case "hasAttachment":
		var has bool
		decode(&has)
		if has {
			return emails.Matches(filter.HasFile{}), nil
		}
		return emails.Matches(filter.Not{Filter: filter.HasFile{}}), nil
	}
	return emails.Condition{}, jmap.Errorf("unsupportedFilter", "there is no condition %.100q", name)
}

func searchHeader(list []string) (search, error) {
	if len(list) < 1 || len(list) > 2 || list[0] == "" || len(list[0]) > maxSearchText {
		return search{}, jmap.InvalidArguments("header needs the name of a field and at most one text")
	}
	field := filter.Text{In: filter.Header, Field: list[0]}
	s, err := searchText(field, strings.Join(list[1:], ""))
	if s.wanted == nil {
		s.condition = emails.Matches(field)
	}
	return s, err
}

// searchText looks for every word and quoted phrase of a text in the places of term.
func searchText(term filter.Text, text string) (search, error) {
	if len(text) > maxSearchText {
		return search{}, jmap.Errorf("unsupportedFilter", "a text can have at most %d bytes", maxSearchText)
	}
	var parts []search
	term.Compare = filter.IgnoreAccents
	for _, term.Value = range jmap.SearchTerms(text) {
		parts = append(parts, search{condition: emails.Matches(term), wanted: []filter.Text{term}})
	}
	return join("AND", parts), nil
}
