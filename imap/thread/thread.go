package thread

import (
	"cmp"
	"slices"
)

// Message is a node in a thread: a message, or a placeholder for a missing one.
type Message struct {
	Number     uint32 // 0: a placeholder for a missing message
	Sent       int64
	Subject    string // base subject, folded
	Reply      bool   // the subject has a reply or forward prefix
	ID         string
	References []string // message IDs, oldest first; the last is the parent's
	Children   []*Message

	parent *Message
}

// BySubject implements ORDEREDSUBJECT: messages with the same base subject become children of the
// earliest.
func BySubject(messages []*Message) []*Message {
	slices.SortStableFunc(messages, bySent)
	bySubject := map[string]*Message{}
	var roots []*Message
	for _, m := range messages {
		if first := bySubject[m.Subject]; first != nil {
			first.Children = append(first.Children, m)
			continue
		}
		bySubject[m.Subject] = m
		roots = append(roots, m)
	}
	return roots
}

// bySent compares by sent date and then sequence number. A placeholder compares as its first child.
func bySent(a, b *Message) int {
	a, b = a.first(), b.first()
	return cmp.Or(cmp.Compare(a.Sent, b.Sent), cmp.Compare(a.Number, b.Number))
}

func (c *Message) first() *Message {
	for c.Number == 0 && len(c.Children) > 0 {
		c = c.Children[0]
	}
	return c
}

// ByReferences implements the REFERENCES algorithm.
func ByReferences(messages []*Message) []*Message {
	roots := prune(linkReferences(messages), true)
	sortThreads(roots)
	roots = gather(roots)
	sortThreads(roots)
	return roots
}

// linkReferences links messages to their parents (step 1) and returns the roots (step 2).
func linkReferences(messages []*Message) []*Message {
	byID := map[string]*Message{}
	for _, m := range messages {
		if m.ID != "" && byID[m.ID] == nil {
			byID[m.ID] = m // of two messages with the same ID, only the first can be referenced
		}
	}
	all := slices.Clone(messages)
	for _, m := range messages {
		var parent *Message
		for _, id := range m.References {
			c := byID[id]
			if c == nil {
				c = &Message{ID: id}
				byID[id] = c
				all = append(all, c)
			}
			if parent != nil && c.parent == nil {
				c.adoptedBy(parent)
			}
			parent = c
		}
		if parent != nil { // a message's own references override those of other messages
			m.leave()
			m.adoptedBy(parent)
		}
	}
	return slices.DeleteFunc(all, func(c *Message) bool { return c.parent != nil })
}

// maxDepth bounds how long a chain of answers is followed; beyond it a new thread begins.
const maxDepth = 1000

// adoptedBy makes parent the parent, unless that would make a loop.
func (c *Message) adoptedBy(parent *Message) {
	depth := 0
	for up := parent; up != nil; up = up.parent {
		if depth++; up == c || depth > maxDepth {
			return
		}
	}
	c.parent = parent
	parent.Children = append(parent.Children, c)
}

func (c *Message) leave() {
	if c.parent == nil {
		return
	}
	if i := slices.Index(c.parent.Children, c); i >= 0 {
		c.parent.Children = slices.Delete(c.parent.Children, i, i+1)
	}
	c.parent = nil
}

// prune removes placeholders (step 3), except a root with several children.
func prune(list []*Message, roots bool) []*Message {
	out := make([]*Message, 0, len(list))
	for _, c := range list {
		c.Children = prune(c.Children, false)
		switch {
		case c.Number == 0 && len(c.Children) == 0:
		case c.Number == 0 && (!roots || len(c.Children) == 1):
			out = append(out, c.Children...)
		default:
			out = append(out, c)
		}
	}
	return out
}

// sortThreads orders siblings by the date sent (steps 4 and 6).
func sortThreads(list []*Message) {
	for _, c := range list {
		sortThreads(c.Children)
	}
	slices.SortStableFunc(list, bySent)
}

// gather joins threads of one base subject (step 5).
func gather(roots []*Message) []*Message {
	bySubject := map[string]*Message{}
	for _, c := range roots {
		subject := c.first().Subject
		if subject == "" {
			continue
		}
		known := bySubject[subject]
		if known == nil || c.Number == 0 && known.Number != 0 ||
			known.Number != 0 && known.Reply && c.Number != 0 && !c.Reply {
			bySubject[subject] = c
		}
	}
	out := make([]*Message, 0, len(roots))
	replaced := map[*Message]*Message{}
	for _, c := range roots {
		known := bySubject[c.first().Subject]
		if known == nil || known == c {
			out = append(out, c)
			continue
		}
		if now := replaced[known]; now != nil {
			known = now
		}
		if joined := join(known, c); joined != nil {
			replaced[bySubject[c.first().Subject]] = joined
		}
	}
	for i, c := range out {
		if joined := replaced[c]; joined != nil {
			out[i] = joined
		}
	}
	return out
}

// join merges thread c into known, which has the same subject. If neither can be the parent, it
// returns a new placeholder above both.
func join(known, c *Message) *Message {
	switch {
	case known.Number == 0 && c.Number == 0:
		known.Children = append(known.Children, c.Children...)
	case known.Number == 0, c.Reply && !known.Reply:
		known.Children = append(known.Children, c)
	default:
		return &Message{Children: []*Message{known, c}}
	}
	return nil
}
