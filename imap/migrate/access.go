package migrate

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"trivet/internal/base/lazyregexp"
	"trivet/storage"
)

// Access holds the rights on a mailbox, by the address of a colleague or [storage.Anyone].
type Access map[string]storage.Rights

// Beyond returns the rights of a that some of the limits do not give.
func (a Access) Beyond(limits []Access) Access {
	more := Access{}
	for who, rights := range a {
		for _, letter := range rights {
			right := storage.Rights(letter)
			if slices.ContainsFunc(limits, func(l Access) bool { return !(l[who] + l[storage.Anyone]).Has(right) }) {
				more[who] += right
			}
		}
	}
	return more
}

// Limited is a source whose mailboxes must not open to all with whom the target account is shared.
type Limited interface {
	// Limits returns what the target of a mailbox may give at most.
	Limits(mailbox string) []Access
}

// keepClosed applies the limits of the source to the target, and to the parents that were created with it.
func (c *copying) keepClosed() error {
	source, is := c.source.(Limited)
	if !is {
		return nil
	}

	for name, target := c.box.Name, c.box.target; name != "" && target != ""; name, target = parentOf(name), parentOf(target) {
		if target != c.box.target && c.tree.ids[target] != "" {
			break
		}
		if err := c.limit(target, source.Limits(name)); err != nil {
			return fmt.Errorf("keep %q closed: %w", target, err)
		}
	}
	return nil
}

func (c *copying) limit(target string, limits []Access) error {
	if len(limits) == 0 {
		return nil
	}
	given, err := c.session.access(target)
	if err != nil {
		return err
	}

	more := given.Beyond(limits)
	for _, who := range slices.Sorted(maps.Keys(more)) {
		if _, err := c.session.do(fmt.Sprintf("SETACL %s %s -%s", quoteIMAP(target), quoteIMAP(who), more[who])); err != nil {
			return err
		}

		if more[who] == given[who] {
			c.notes.add("kept closed: the folder %q, to %s", target, who)
		} else {
			c.notes.add("kept closed: the rights %s on the folder %q, to %s", more[who], target, who)
		}
	}
	return nil
}

var aclWord = lazyregexp.New(quotedName)

// access returns what a mailbox gives to others than its owner.
func (d *Session) access(mailbox string) (Access, error) {
	lines, err := d.do("GETACL " + quoteIMAP(mailbox))
	if err != nil {
		return nil, err
	}

	const head = 5 // * ACL MAILBOX OWNER RIGHTS
	for _, line := range lines {
		words := aclWord.FindAllStringSubmatch(line, -1)
		if !strings.HasPrefix(line, "* ACL ") || len(words) < head {
			continue
		}

		given := Access{}
		for pair := range slices.Chunk(words[head:], 2) {
			who, rights := pair[0], pair[len(pair)-1]
			given[who[2]+unquoter.Replace(who[1])] = storage.Rights(rights[1] + rights[2])
		}
		return given, nil
	}
	return nil, fmt.Errorf("the server does not say who has access to %q", mailbox)
}
