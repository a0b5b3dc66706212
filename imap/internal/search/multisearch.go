package search

import (
	"slices"

	"trivet/imap/internal/command"
	"trivet/imap/internal/folder"
	"trivet/imap/internal/selection"
	"trivet/storage"
)

// Multisearch answers ESEARCH: a search of several mailboxes (RFC 7377).
func (s *Searcher) Multisearch(c *command.Call) error {
	q := &searching{options: map[string]bool{}, esearch: true}
	var sources []folder.Source
	c.SP()
	if c.TryWord("IN") {
		c.SP()
		sources = s.searchSources(c)
		c.SP()
	}
	if c.TryWord("RETURN") {
		s.returnOptions(c, q)
		c.SP()
	}
	if len(q.options) == 0 {
		q.options["ALL"] = true
	}
	if q.options["UPDATE"] || q.options["SAVE"] && len(sources) > 0 {
		c.Fail("UPDATE and SAVE are for the selected mailbox alone")
	}
	p := &searchParser{Call: c, selection: s.Selection}
	if len(sources) == 0 { // default to the selected mailbox, as SEARCH does
		if s.View == nil {
			return command.Bad("Select a mailbox, or list the mailboxes to search")
		}
		p.view = s.View
	}
	if c.TryWord("CHARSET") {
		c.SP()
		if err := p.charset(c.AString()); err != nil {
			return err
		}
		c.SP()
	}
	if err := q.criteria(s, p); err != nil {
		return err
	}
	if len(sources) == 0 {
		c.UID = true // RFC 7377 section 2.1: always UIDs
		q.limited = c
		return s.answerSearch(c, q)
	}
	return s.searchAll(c, q, sources)
}

// searchSources reads "(source-mbox [scope-options])".
func (s *Searcher) searchSources(c *command.Call) []folder.Source {
	var list []folder.Source
	c.List(func() { list = append(list, s.folders.ReadSource(c)) })
	if len(list) == 0 {
		c.Fail("Expected mailboxes to search")
	}
	return list
}

// searchAll searches each mailbox that is named and may be read, and answers with one response for each in which
// something was found.
func (s *Searcher) searchAll(c *command.Call, q *searching, sources []folder.Source) error {
	names, err := s.folders.Names()
	if err != nil {
		return err
	}
	for _, name := range names.Sorted {
		box, exists := names.Boxes[name]
		selected := s.View != nil && box.ID == s.View.Mailbox.ID
		wanted := slices.ContainsFunc(sources, func(src folder.Source) bool { return src.Includes(names, name, selected) })
		if !exists || !wanted || !box.Rights.Has(storage.RightRead) {
			continue
		}
		if err := s.searchOne(c, q, name, box.Mailbox); err != nil {
			return err
		}
	}
	return nil
}

func (s *Searcher) searchOne(c *command.Call, q *searching, name string, box storage.Mailbox) error {
	ctx, cancel := s.Storage()
	got, err := s.store.Select(ctx, box.ID)
	cancel()
	if err != nil {
		if storage.KindOf(err) == storage.KindNotFound {
			return nil // deleted meanwhile
		}
		return err
	}
	v := &selection.View{Mailbox: got.Mailbox, UIDs: got.UIDs}
	found, err := s.matching(v, q)
	if err != nil || len(found.numbers) == 0 {
		return err
	}
	for i, n := range found.numbers {
		found.numbers[i] = v.UIDs[n-1]
	}
	s.esearchResponse(esearch{tag: c.Tag, source: &v.Mailbox, name: name, uid: true, query: q, numbers: found.numbers, modseq: q.highestOf(found)})
	return nil
}
