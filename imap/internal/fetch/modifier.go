package fetch

import (
	"slices"

	"trivet/imap/internal/command"
	"trivet/imap/wire"
)

// fetchModifiers holds the optional modifiers of a FETCH.
type fetchModifiers struct {
	since    uint64 // CHANGEDSINCE (RFC 7162 section 3.1.4)
	changed  bool   // CHANGEDSINCE was given
	vanished bool   // VANISHED (RFC 7162 section 3.2.6)
	partial  command.PartialRange
}

// fetchModifiers reads "(CHANGEDSINCE 5 VANISHED PARTIAL 1:50)".
func (s *Fetcher) fetchModifiers(c *command.Call) fetchModifiers {
	var m fetchModifiers
	if !c.Try(' ') {
		return m
	}
	c.List(func() {
		switch c.Word() {
		case "CHANGEDSINCE":
			c.SP()
			m.changed, m.since = true, uint64(c.Number64())
			s.Enabled |= command.Condstore
		case "VANISHED":
			m.vanished = true
		case "PARTIAL":
			c.SP()
			m.partial = command.ReadPartialRange(c.Decoder)
		default:
			c.Fail("Unknown FETCH modifier")
		}
	})
	switch {
	case m.vanished && (!m.changed || !c.UID || !s.Vanishes()):
		c.Fail("VANISHED needs UID FETCH, CHANGEDSINCE and QRESYNC")
	case m.partial.Given && !c.UID:
		c.Fail("PARTIAL needs UID FETCH") // RFC 9394 section 3.3
	}
	return m
}

// impliedItems adds the items that RFC 7162 section 3.1.4 requires in every response.
func (s *Fetcher) impliedItems(f *Request) {
	modseq := fetchItem{kind: itemModSeq, name: itemNames[itemModSeq]}
	has := slices.ContainsFunc(f.items, func(it fetchItem) bool { return it.kind == itemModSeq })
	if has {
		s.Enabled |= command.Condstore
	}
	if f.modifiers.changed && !has {
		f.items = append(f.items, modseq)
	}
}

// modifiedNumbers applies the modifiers of a FETCH to its message set, and sends the VANISHED
// response if it was requested.
func (s *Fetcher) modifiedNumbers(m fetchModifiers, set wire.Set,
	numbers []wire.Range) ([]wire.Range, error) {
	if m.changed {
		ch, err := s.ChangesSince(s.View, m.since)
		if err != nil {
			return nil, err
		}
		if m.vanished {
			s.Vanished(s.View.VanishedWithin(&ch, set.Resolve(s.View.Mailbox.UIDNext-1)), true)
		}
		var changed []uint32
		for _, c := range ch.Changed {
			if n := s.View.Sequence(c.UID); n != 0 && command.Within(numbers, n) {
				changed = append(changed, n)
			}
		}
		numbers = wire.Compact(changed)
	}
	if m.partial.Given {
		numbers = m.partial.Of(numbers)
	}
	return numbers, nil
}

// lazyModifier parses and ignores " (LAZY)" after PREVIEW, since previews are always stored (RFC
// 8970 section 3.1).
func lazyModifier(c *command.Call) {
	if !c.Ahead(" (") {
		return
	}
	c.SP()
	c.List(func() {
		if c.Word() != "LAZY" {
			c.Fail("Unknown PREVIEW modifier")
		}
	})
}
