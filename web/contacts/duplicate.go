package contacts

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"trivet/format/contacts"
	"trivet/format/contentline"
	"trivet/groupware"
	"trivet/web/collections"
)

const maxMerged = 20 // cards at once

// marks returns the values that two cards of the same person are likely to share.
func (s *summary) marks() []string {
	const fewest, last = 7, 9 // digits of a phone number; prefixes vary, so compare the last ones
	words := strings.Fields(strings.ReplaceAll(s.order, ",", " "))
	slices.Sort(words)
	all := append([]string{strings.Join(words, " ")}, s.Addresses...)
	for _, phone := range s.Phones {
		if number := digits(phone); len(number) >= fewest {
			all = append(all, number[max(0, len(number)-last):])
		}
	}
	return all
}

// duplicates returns the sets of cards that are connected by their marks.
func duplicates(cards []*summary) (sets [][]*summary) {
	holders, seen := map[string][]*summary{}, map[*summary]bool{}
	for _, s := range cards {
		for _, mark := range s.marks() {
			holders[mark], seen[s] = append(holders[mark], s), s.Group
		}
	}
	for _, first := range cards {
		var set []*summary
		for queue := []*summary{first}; len(queue) > 0; queue = queue[1:] {
			if s := queue[0]; !seen[s] {
				set, seen[s] = append(set, s), true
				for _, mark := range s.marks() {
					queue, holders[mark] = append(queue, holders[mark]...), nil
				}
			}
		}
		if len(set) > 1 && len(sets) < pageSize {
			sets = append(sets, set[:min(len(set), maxMerged)])
		}
	}
	return sets
}

func (p *page) showDuplicates() error {
	p.Duplicates = duplicates(p.cards)
	return p.render("duplicates", nil)
}

func (p *page) merge() error {
	edits, err := p.mergeTicked()
	if err != nil {
		p.Duplicates = duplicates(p.cards)
		return p.render("duplicates", err)
	}
	return p.Redirect(p.To("/duplicates", "undo", p.UndoField(p.Book.ID, edits, "did", "merge")), nil)
}

// mergeTicked merges the ticked cards, each submitted as "ETAG NAME", into the largest.
func (p *page) mergeTicked() ([]groupware.Edit, error) {
	ticked := slices.Compact(slices.Sorted(slices.Values(p.Form["card"])))
	if len(ticked) < 2 || len(ticked) > maxMerged {
		return nil, collections.Invalid("contacts.bad-merge")
	}
	var objects []groupware.Object
	cards := map[string]*contacts.Card{}
	for _, value := range ticked {
		etag, name, _ := strings.Cut(value, " ")
		o, card, err := p.read(name)
		if err != nil && !collections.IsMissing(err) {
			return nil, err
		}
		if err != nil || o.ETag != etag {
			return nil, collections.ErrChanged
		}
		objects, cards[name] = append(objects, o), card
	}
	slices.SortFunc(objects, func(a, b groupware.Object) int { return cmp.Compare(b.Size, a.Size) })
	kept, edits, gone := cards[objects[0].Name], []groupware.Edit{}, []string{}
	for _, o := range objects[1:] {
		absorb(kept, cards[o.Name])
		edits, gone = append(edits, groupware.Edit{Name: o.Name, ETag: o.ETag}), append(gone, o.UID)
	}
	if edit := written(objects[0].Name, objects[0].ETag, kept); !bytes.Equal(edit.Data, objects[0].Data) {
		edits = append(edits, edit)
	}
	return p.putWithGroups(edits, func(g *summary) []string {
		if rest := without(g.Members, gone...); len(rest) < len(g.Members) {
			return with(rest, kept.UID())
		}
		return g.Members
	})
}

// single lists the properties of which devices keep only one value.
var single = []string{
	"FN", "N", "BDAY", "ANNIVERSARY", "GENDER", "KIND", "ORG", "TITLE", "ROLE", "NOTE", "PHOTO",
}

// essence returns a string that is equal for equivalent properties.
func essence(p *contentline.Property) string {
	switch p.Name {
	case "TEL":
		return p.Name + ":" + digits(p.Value)
	case "EMAIL":
		return p.Name + ":" + strings.ToLower(p.Text())
	}
	return p.Name + ":" + strings.TrimRight(dateOf(p), ";")
}

// absorb merges other into card. A second value of a single-valued property goes into the note; a
// second photo is dropped.
func absorb(card, other *contacts.Card) {
	card.Complete()
	other.Convert(card.Text("VERSION"))
	has, filled := map[string]bool{}, map[string]bool{}
	for _, p := range card.Properties {
		has[essence(p)] = true
		filled[p.Name] = filled[p.Name] || strings.Trim(p.Value, ";") != ""
	}
	var notes []string
	var added []*contentline.Property
	for _, p := range other.Properties {
		switch text := join(" ", p.Split(';')...); {
		case slices.Contains(bookkeeping, p.Name) || text == "":
		case p.Name == "X-ABLABEL":
			added = append(added, p)
		case has[essence(p)]:
		case !slices.Contains(single, p.Name):
			added = append(added, p)
		case !filled[p.Name]:
			card.Remove(p.Name)
			added, filled[p.Name] = append(added, p), true
		case p.Name != "N" && p.Name != "PHOTO":
			notes = append(notes, text)
		}
	}
	addRegrouped(card, added)
	if len(notes) > 0 {
		if card.Get("NOTE") == nil {
			card.Add("NOTE", "")
		}
		note := card.Get("NOTE")
		note.Value = contentline.Escape(join("\n", note.Text(), strings.Join(notes, "\n")))
	}
}

// addRegrouped adds properties under unused group names such as "item1", so that each keeps its own
// label. A label without its property is dropped.
func addRegrouped(card *contacts.Card, added []*contentline.Property) {
	used, renamed, n := map[string]bool{}, map[string]string{}, 0
	for _, p := range card.Properties {
		used[strings.ToLower(p.Group)] = true
	}
	for _, p := range added {
		for p.Group != "" && p.Name != "X-ABLABEL" && renamed[p.Group] == "" {
			if n++; !used[fmt.Sprint("item", n)] {
				renamed[p.Group] = fmt.Sprint("item", n)
			}
		}
	}
	for _, p := range added {
		if p.Group = renamed[p.Group]; p.Group != "" || p.Name != "X-ABLABEL" {
			card.Properties = append(card.Properties, p)
		}
	}
}
