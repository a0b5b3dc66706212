package contacts

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"trivet/format/contacts"
	"trivet/groupware"
	"trivet/internal/base/match"
	"trivet/storage/collection"
)

// summary holds the data of a card that lists need.
type summary struct {
	Name, UID, ETag   string
	Title, Detail     string
	Addresses, Phones []string
	Members           []string
	Group, Photo      bool
	born              time.Time // zero: not known
	order, text       string    // folded sort key and search text
}

// Initial returns the letter shown in place of a photo.
func (s *summary) Initial() string { return strings.ToUpper(fmt.Sprintf("%.1s", s.Title)) }

// Series returns the number of the initial's colour.
func (s *summary) Series() uint32 { return crc32.ChecksumIEEE([]byte(s.Title))%6 + 1 }

func digits(text string) string {
	other := func(r rune) bool { return !unicode.IsDigit(r) }
	return strings.Join(strings.FieldsFunc(text, other), "")
}

func summarize(o groupware.Object, card *contacts.Card) *summary {
	const maxPhones = 10
	_, photo := photoOf(card)
	s := &summary{Name: o.Name, UID: o.UID, ETag: o.ETag, Addresses: strings.Fields(o.Addresses),
		Members: card.Members(), Group: card.IsGroup(), Photo: photo != nil}
	s.Detail = fmt.Sprintf("%.100s", cmp.Or(card.Text("EMAIL"), phoneOf(card.Get("TEL"))))
	if s.Title = cmp.Or(o.Title, s.Detail, "?"); s.Title == s.Detail {
		s.Detail = ""
	}
	words := []string{s.Title, o.Addresses}
	for _, p := range card.All("TEL") {
		number := fmt.Sprintf("%.40s", phoneOf(p))
		if len(s.Phones) < maxPhones {
			s.Phones, words = append(s.Phones, number), append(words, number, digits(number))
		}
	}
	for _, p := range card.All("NICKNAME", "ORG", "TITLE", "CATEGORIES", "ADR") {
		words = append(words, p.Text())
	}
	if p := card.Get("BDAY"); p != nil && !s.Group {
		s.born, _ = parseDate(dateOf(p)) // free text, or a year alone, names no day
	}
	s.order = match.Fold(s.Title)
	s.text = match.Fold(fmt.Sprintf("%.1000s", strings.Join(append(words, card.Text("NOTE")), " ")))
	return s
}

// Index caches the summaries of recently opened address books, which are immutable. The zero value
// is ready to use.
type Index struct {
	mu    sync.Mutex
	books map[int64]indexed
	size  int
}

type indexed struct {
	modSeq int64
	cards  []*summary
	size   int // cards, and members of groups
}

// of returns a book's summaries, sorted by name. The user must have read access to the book.
func (x *Index) of(
	ctx context.Context, u *groupware.User, book groupware.Collection,
) ([]*summary, error) {
	x.mu.Lock()
	known, has := x.books[book.ID]
	x.mu.Unlock()
	if has && known.modSeq == book.ModSeq {
		return known.cards, nil
	}
	cards, err := update(ctx, u, book.ID, known.cards)
	if err == nil {
		x.keep(book, cards)
	}
	return cards, err
}

func (x *Index) keep(book groupware.Collection, cards []*summary) {
	size := len(cards) + 1
	for _, s := range cards {
		size += len(s.Members)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.size += size - x.books[book.ID].size; x.books == nil || x.size > collection.MaxObjects {
		x.books, x.size = map[int64]indexed{}, size
	}
	x.books[book.ID] = indexed{book.ModSeq, cards, size}
}

func update(
	ctx context.Context, u *groupware.User, book int64, old []*summary,
) (all []*summary, _ error) {
	known, changed := map[string]*summary{}, []string{}
	for _, s := range old {
		known[s.Name] = s
	}
	for o, err := range u.Objects(ctx, book, groupware.Query{}) {
		if err != nil {
			return nil, err
		}
		if s := known[o.Name]; s != nil && s.ETag == o.ETag {
			all = append(all, s)
		} else {
			changed = append(changed, o.Name)
		}
	}
	for o, err := range u.Objects(ctx, book, groupware.Query{Names: changed, Data: true}) {
		card, invalid := contacts.Parse(o.Data)
		if err := cmp.Or(err, invalid); err != nil {
			return nil, err
		}
		all = append(all, summarize(o, card))
	}
	slices.SortFunc(all, func(a, b *summary) int {
		return cmp.Or(cmp.Compare(a.order, b.order), cmp.Compare(a.Name, b.Name))
	})
	return all, nil
}
