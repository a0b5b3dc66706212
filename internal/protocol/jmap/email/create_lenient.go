package email

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/mail"
	"strings"

	"trivet/format/recipient"
	"trivet/internal/mail/compose"
)

// This file accepts what clients send although RFC 8621 does not allow it, if the meaning is plain.

// isUnset reports whether a property is null, or an empty value that stands for null.
func isUnset(name string, value json.RawMessage) bool {
	switch name {
	case "textBody", "htmlBody", "attachments", "subParts":
		if len(bytes.Trim(value, "[] \t\r\n")) == 0 {
			return true
		}
	case "blobId", "type", "charset", "disposition", "cid", "location":
		if string(value) == `""` {
			return true
		}
	}
	return string(value) == "null"
}

// ignore drops properties that say nothing about the message to be written.
func (e *entity) ignore(names ...string) {
	for _, name := range names {
		delete(e.rest, name)
	}
}

// decode decodes a property. Its error names the member that is wrong, if any.
func decode(value json.RawMessage, into any) error {
	d := json.NewDecoder(bytes.NewReader(value))
	d.DisallowUnknownFields()
	err := d.Decode(into)
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return fmt.Errorf("%s cannot be of the type %.20s", cmp.Or(strings.ToLower(wrong.Field), "the value"), wrong.Value)
	} else if err != nil {
		return fmt.Errorf("%.200s", strings.TrimPrefix(err.Error(), "json: "))
	}
	return nil
}

// oneOrMore is an array, for which a client may write its only item.
type oneOrMore[T any] []T

// UnmarshalJSON implements [json.Unmarshaler].
func (l *oneOrMore[T]) UnmarshalJSON(data []byte) error {
	if data[0] == '[' || string(data) == "null" {
		return decode(data, (*[]T)(l))
	}
	*l = make(oneOrMore[T], 1)
	return decode(data, &(*l)[0])
}

// newAddress is an EmailAddress, for which a client may write only the string.
type newAddress struct{ Name, Email string }

// UnmarshalJSON implements [json.Unmarshaler].
func (a *newAddress) UnmarshalJSON(data []byte) error {
	if data[0] == '"' {
		return decode(data, &a.Email)
	}
	return decode(data, (*struct{ Name, Email string })(a))
}

// maxPasted is the length in bytes up to which an address is taken apart.
const maxPasted = 64 << 10

// mailboxes returns the address, or the addresses that a user has pasted into it with their names.
func (a newAddress) mailboxes() (all []mail.Address) {
	written := strings.TrimPrefix(strings.TrimSpace(a.Email), "mailto:")
	if strings.ContainsAny(written, "<(,;") && len(written) <= maxPasted {
		if pasted, err := recipient.Parse(written); err == nil {
			for _, one := range pasted {
				all = append(all, *one)
			}
		}
	}
	if all == nil {
		all = compose.Addresses(written)
	}
	if len(all) == 1 {
		all[0].Name = cmp.Or(a.Name, all[0].Name)
	}
	return all
}

// withoutBrackets returns an id or a URL without the angle brackets that it has in a header field.
func withoutBrackets(item string) string {
	item = strings.TrimSpace(item)
	if strings.HasPrefix(item, "<") && strings.HasSuffix(item, ">") {
		return item[1 : len(item)-1]
	}
	return item
}
