package email

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"trivet/internal/mail/compose"
)

// claim records that a property sets a field, which no other property may then set.
func (e *entity) claim(field, path string) {
	key := strings.ToLower(field)
	if other, taken := e.claimed[key]; taken {
		err := errors.New("two properties set the field " + field)
		e.reject(other, err)
		e.reject(path, err)
	}
	e.claimed[key] = path
}

// addField adds the field that a property stands for.
func (e *entity) addField(property, field string, write func(*compose.Header) error) {
	var h compose.Header
	err := write(&h)
	e.reject(e.path+property, cmp.Or(err, h.Err()))
	e.claim(field, e.path+property)
	e.header.Append(h)
}

func (e *entity) addDefault(field, value string) {
	if e.claimed[strings.ToLower(field)] == "" {
		e.header.Words(field, value)
	}
}

// addHeaders converts the remaining properties, which must all name header fields.
func (e *entity) addHeaders(parse func(string) (headerProperty, error)) {
	e.forbid("headers", "set each field as a property of its own")
	for _, name := range slices.Sorted(maps.Keys(e.rest)) {
		p, err := parse(name)
		e.reject(e.path+name, err)
		if err != nil {
			continue
		}
		values := []json.RawMessage{e.rest[name]}
		if p.all {
			values = nil
			e.take(name, &values)
		}
		if len(values) == 0 || p.isEmptyList(values[0]) {
			continue
		}
		e.addField(name, p.field, func(h *compose.Header) (err error) {
			for _, value := range values {
				err = cmp.Or(err, p.write(h, value))
			}
			return err
		})
	}
}

// isEmptyList reports whether a value such as "cc": [] asks for no field.
func (p headerProperty) isEmptyList(value json.RawMessage) bool {
	var list []json.RawMessage
	return !p.all && p.form != asRaw && p.form != asText && p.form != asDate &&
		json.Unmarshal(value, &list) == nil && len(list) == 0
}

type newGroup struct {
	Name      string
	Addresses oneOrMore[newAddress]
}

// write adds one instance of the field. After an error, h must be discarded.
func (p headerProperty) write(h *compose.Header, value json.RawMessage) (err error) {
	var text string
	switch p.form {
	case asRaw:
		err = decode(value, &text)
		h.Raw(p.field, text)
	case asText:
		err = decode(value, &text)
		h.Text(p.field, text)
	case asDate:
		var t time.Time
		err = decode(value, &t)
		h.Words(p.field, t.Format(time.RFC1123Z))
	case asAddresses:
		var g newGroup
		err = decode(value, &g.Addresses)
		h.Groups(p.field, convertGroups(g)...)
	case asGroups:
		var list []newGroup
		err = decode(value, &list)
		h.Groups(p.field, convertGroups(list...)...)
	default:
		var items oneOrMore[string]
		if err = decode(value, &items); err == nil {
			err = writeBracketed(h, p, items...)
		}
	}
	return err
}

func convertGroups(list ...newGroup) []compose.Group {
	out := make([]compose.Group, len(list))
	for i, g := range list {
		out[i].Name = g.Name
		for _, a := range g.Addresses {
			out[i].Members = append(out[i].Members, a.mailboxes()...)
		}
	}
	return out
}

func writeBracketed(h *compose.Header, p headerProperty, items ...string) error {
	words := make([]string, len(items))
	for i, item := range items {
		item = withoutBrackets(item)
		if item == "" || strings.ContainsAny(item, "<> ") {
			return fmt.Errorf("%.100q is empty, or has a space or an angle bracket", item)
		}
		words[i] = "<" + item + ">"
		if p.form == asURLs && i < len(items)-1 {
			words[i] += ","
		}
	}
	h.Words(p.field, words...)
	return nil
}
