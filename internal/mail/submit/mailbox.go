package submit

import (
	"strings"

	"trivet/internal/base/lazyregexp"
	"trivet/storage/message"
)

// mailboxFields usually name one mailbox. To and Cc are not repaired: there, the text before a comma
// may be another recipient.
var mailboxFields = []string{"From", "Sender", "Reply-To", "Resent-From", "Resent-Sender"}

// looseMailbox matches any display name followed by one address, with or without angle brackets.
var looseMailbox = lazyregexp.New(`^(?:([^<>]*)<+ *([^<>]+?) *>+|([^<>]*\s)?([^<>\s,;]+))[\s,;]*$`)

// repairMailbox rewrites an invalid field that can mean only one mailbox, such as
// "Smith, Ann <ann@example.org>". It returns any other field unchanged.
func repairMailbox(f message.Field) message.Field {
	if _, valid := parseAddressList(f.Value()); valid {
		return f
	}

	match := looseMailbox.FindStringSubmatch(f.Value())
	if match == nil {
		return f
	}

	addresses, valid := parseAddressList("<" + match[2] + match[4] + ">")
	if !valid {
		return f
	}

	name := strings.NewReplacer(`\"`, `"`, `"`, "").Replace(match[1] + match[3])
	name = singleLine(message.DecodeHeader(name))
	if len(name) > maxRepairedName || namesAnother(name, addresses[0]) {
		return f
	}
	return newField(string(f.Name), formatMailbox(name, addresses[0]))
}

// RepairMailbox repairs the value of a field that names one mailbox, as submission does.
func RepairMailbox(value string) string { return repairMailbox(newField("From", value)).Value() }

// maxRepairedName keeps a quoted name and its address within the limit of a line, in bytes.
const maxRepairedName = 300

var addressInName = lazyregexp.New(`[^\s,;:"()\[\]]+@[^\s,;:"()\[\]]+`)

// namesAnother reports whether a display name contains an address other than the given one.
func namesAnother(name, address string) bool {
	for _, found := range addressInName.FindAllString(name, -1) {
		if !strings.EqualFold(strings.Trim(found, "'"), address) {
			return true
		}
	}
	return false
}

func newField(name, value string) message.Field {
	raw := []byte(name + ": " + value + crlf)
	return message.Field{Name: raw[:len(name)], Body: raw[len(name)+1:], Raw: raw}
}
