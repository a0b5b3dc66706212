package sqlmail

import (
	"cmp"
	"net/mail"
	"slices"
	"strings"

	"trivet/format/recipient"
	"trivet/internal/base/lazyregexp"
	"trivet/internal/mail/envelope"
	"trivet/internal/mail/submit"
	"trivet/storage/queue"
)

// finalDot matches a domain that is written as in DNS.
var finalDot = lazyregexp.New(`(@[^\s@<>,;"]*[^\s@<>,;".])\.([\s>,;]|$)`)

// parseList parses addresses, and repairs a list that can mean only one thing.
// Examples are "Smith, Ann <ann@example.net>" and a dot after the domain.
func parseList(field, value string) (list []mail.Address, _ error) {
	if strings.TrimSpace(value) == "" {
		return nil, nil
	}
	if len(value) > maxField || strings.Count(value, "@") > maxAddresses {
		return nil, invalid("%s has more than %d addresses or %d bytes", field, maxAddresses, maxField)
	}
	parsed, err := mail.ParseAddressList(value)
	if err != nil {
		parsed, err = repairList(field, finalDot.ReplaceAllString(value, "$1$2"))
	}
	if err != nil || slices.ContainsFunc(parsed, func(a *mail.Address) bool { return pathOf(*a) == "" }) {
		return nil, invalid("%s is not valid: %.100q; write ann@example.net or Ann <ann@example.net>", field, value)
	}
	for _, a := range parsed {
		list = append(list, *a)
	}
	return list, nil
}

// repairList takes all that precedes a single "<" for a name, except in cc and bcc, where the text before
// a comma may be a mistyped recipient.
func repairList(field, value string) ([]*mail.Address, error) {
	if field != "cc" && field != "bcc" && strings.Count(value, "<") == 1 {
		if list, err := mail.ParseAddressList(submit.RepairMailbox(value)); err == nil || field != "reply_to" {
			return list, err
		}
	}
	return recipient.Parse(value)
}

func parseOne(field, value string) (mail.Address, error) {
	list, err := parseList(field, value)
	if len(list) != 1 {
		return mail.Address{}, cmp.Or(err, invalid("%s must be one address", field))
	}
	return list[0], nil
}

// repairAddresses rewrites the fields that need a repair, for the readers of a stored request.
func (m *Message) repairAddresses() {
	for field, value := range map[string]*string{"sender": &m.Sender, "recipient": &m.Recipient, "cc": &m.Cc,
		"bcc": &m.Bcc, "reply_to": &m.ReplyTo} {
		list, _ := parseList(field, *value) // draft reports the error
		if len(list) == 0 || strings.ContainsAny(*value, "\r\n") {
			continue
		}
		if _, err := mail.ParseAddressList(*value); err != nil {
			*value = formatList(list)
		}
	}
}

func formatList(list []mail.Address) string {
	texts := make([]string, len(list))
	for i, a := range list {
		texts[i] = a.String()
	}
	return strings.Join(texts, ", ")
}

// pathOf returns an address as an envelope has it, or "" if none can.
func pathOf(a mail.Address) string {
	if p, ok := envelope.ParseAddress(envelope.Quote(a.Address)); ok {
		return p.String()
	}
	return ""
}

// keyOf returns the form in which addresses are compared.
func keyOf(a mail.Address) string { return queue.ASCIILower(pathOf(a)) }
