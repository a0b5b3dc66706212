package contacts

import (
	"cmp"
	"context"
	"slices"

	"trivet/groupware"
	"trivet/internal/base/match"
	"trivet/web"
)

// find searches the user's address books and then the domain's directory, for the command palette.
func (m *handlers) find(ctx context.Context, v *web.Visit, text string, _ int) ([]web.SearchHit, error) {
	u, words := m.Service.For(v.Account), match.New(text)
	books, err := trustedBooks(ctx, u)
	directory, failed := directoryOf(ctx, u)
	if err := cmp.Or(err, failed); err != nil {
		return nil, err
	}
	var byName, others []web.SearchHit
	found := map[string]bool{} // by address
	for _, book := range slices.Concat(books, directory) {
		cards, failed := m.Index.of(ctx, u, book)
		err = cmp.Or(err, failed)
		for _, s := range cards {
			if !words.In(s.text) || book.ID == groupware.DirectoryID && found[s.Addresses[0]] {
				continue
			}
			for _, address := range s.Addresses {
				found[address] = true
			}
			hit := (web.SearchHit{Title: s.Title, Detail: s.Detail, Path: s.path(book.ID)})
			if words.Begin(s.Title) {
				byName = append(byName, hit)
			} else {
				others = append(others, hit)
			}
		}
	}
	return append(byName, others...), err
}
