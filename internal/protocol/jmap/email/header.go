package email

import (
	"fmt"
	"slices"
	"strings"
)

// form is a representation of a header field (RFC 8621 section 4.1.2).
type form string

const (
	asRaw       form = "asRaw"
	asText      form = "asText"
	asAddresses form = "asAddresses"
	asGroups    form = "asGroupedAddresses"
	asIDs       form = "asMessageIds"
	asDate      form = "asDate"
	asURLs      form = "asURLs"
)

var forms = []form{asRaw, asText, asAddresses, asGroups, asIDs, asDate, asURLs}

// standardForms has the one parsed form of each field of RFC 5322 and RFC 2369.
var standardForms = map[string]form{
	"return-path": asRaw, "received": asRaw,
	"subject": asText, "comments": asText, "keywords": asText,
	"from": asAddresses, "sender": asAddresses, "reply-to": asAddresses,
	"to": asAddresses, "cc": asAddresses, "bcc": asAddresses,
	"resent-from": asAddresses, "resent-sender": asAddresses, "resent-reply-to": asAddresses,
	"resent-to": asAddresses, "resent-cc": asAddresses, "resent-bcc": asAddresses,
	"message-id": asIDs, "in-reply-to": asIDs, "references": asIDs, "resent-message-id": asIDs,
	"date": asDate, "resent-date": asDate,
	"list-help": asURLs, "list-unsubscribe": asURLs, "list-subscribe": asURLs,
	"list-post": asURLs, "list-owner": asURLs, "list-archive": asURLs,
}

// headerProperty is a parsed property name such as "header:To:asAddresses:all".
type headerProperty struct {
	field string
	form  form
	all   bool
}

// shorthands are the convenience properties of RFC 8621 section 4.1.3.
var shorthands = map[string]headerProperty{
	"messageId":  {field: "Message-ID", form: asIDs},
	"inReplyTo":  {field: "In-Reply-To", form: asIDs},
	"references": {field: "References", form: asIDs},
	"sender":     {field: "Sender", form: asAddresses},
	"from":       {field: "From", form: asAddresses},
	"to":         {field: "To", form: asAddresses},
	"cc":         {field: "Cc", form: asAddresses},
	"bcc":        {field: "Bcc", form: asAddresses},
	"replyTo":    {field: "Reply-To", form: asAddresses},
	"subject":    {field: "Subject", form: asText},
	"sentAt":     {field: "Date", form: asDate},
}

// parseEmailHeader is parseHeaderProperty for a property of an Email, which may be a shorthand.
func parseEmailHeader(name string) (headerProperty, error) {
	if h, ok := shorthands[name]; ok {
		return h, nil
	}
	return parseHeaderProperty(name)
}

func parseHeaderProperty(name string) (headerProperty, error) {
	rest, isHeader := strings.CutPrefix(name, "header:")
	rest, all := strings.CutSuffix(rest, ":all")
	field, suffix, hasForm := strings.Cut(rest, ":")
	h := headerProperty{field, asRaw, all}
	if hasForm {
		h.form = form(suffix)
	}
	if !isHeader || field == "" || !slices.Contains(forms, h.form) ||
		strings.ContainsFunc(field, func(c rune) bool { return c < '!' || c > '~' }) {
		return h, fmt.Errorf("unknown property %.100q", name)
	}
	only, standard := standardForms[strings.ToLower(field)]
	if standard && h.form != asRaw && h.form != only && (h.form != asGroups || only != asAddresses) {
		return h, fmt.Errorf("the field %s has no form %s; use %s", field, h.form, only)
	}
	return h, nil
}
