package folder

import (
	"slices"
	"strings"

	"trivet/imap/internal/command"
	"trivet/storage"
)

// Source is one filter of RFC 5465 section 6 with its mailboxes.
type Source struct {
	Kind  string
	names []string
	one   bool // only mailboxes one level below (subtree-one)
}

// ReadSource reads a set of mailboxes, as NOTIFY and ESEARCH name it.
func (s *Folders) ReadSource(c *command.Call) Source {
	src := Source{Kind: c.Word()}
	switch src.Kind {
	case "SELECTED", "SELECTED-DELAYED", "PERSONAL", "INBOXES", "SUBSCRIBED":
	case "SUBTREE", "SUBTREE-ONE", "MAILBOXES":
		c.SP()
		if c.Peek() == '(' {
			c.List(func() { src.names = append(src.names, c.Mailbox(s.UTF8())) })
		} else {
			src.names = append(src.names, c.Mailbox(s.UTF8()))
		}
		src.one = src.Kind == "SUBTREE-ONE"
	default:
		c.Fail("Unknown mailbox filter")
	}
	if len(src.names) > MaxPatterns {
		c.Fail("Too many mailboxes")
	}
	return src
}

// Includes reports whether a source names a mailbox.
func (src *Source) Includes(names *Names, name string, selected bool) bool {
	switch src.Kind {
	case "SELECTED", "SELECTED-DELAYED":
		return selected
	case "PERSONAL":
		return names.Boxes[name].Owner == ""
	case "INBOXES":
		return name == storage.Inbox
	case "SUBSCRIBED":
		return names.Subscribed[name]
	case "MAILBOXES":
		return slices.Contains(src.names, name)
	}
	return slices.ContainsFunc(src.names, func(top string) bool {
		rest, below := strings.CutPrefix(name, top+storage.Delimiter)
		return name == top || below && (!src.one || !strings.Contains(rest, storage.Delimiter))
	})
}
