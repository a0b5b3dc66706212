package contacts

import (
	"context"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/groupware"
	"trivet/storage/collection"
)

// Birthday is a contact's date of birth.
type Birthday struct {
	Name, Path string    // of the contact
	Born       time.Time // in the year 0 if the card has none
}

// Birthdays returns the birthdays in the user's address books, including those shared within the
// domain. A person in several is listed once.
func (x *Index) Birthdays(ctx context.Context, u *groupware.User) (all []Birthday, _ error) {
	books, err := trustedBooks(ctx, u)
	seen := map[string]bool{}
	for _, book := range books {
		cards, err := x.of(ctx, u, book)
		if err != nil {
			return nil, err
		}
		for _, s := range cards {
			if s.born.IsZero() {
				continue
			}
			if key := s.order + s.born.Format(time.DateOnly); !seen[key] {
				all, seen[key] = append(all, Birthday{s.Title, s.path(book.ID), s.born}), true
			}
		}
	}
	return all, err
}

// trustedBooks returns the user's address books and those shared from within their domain. Anyone
// else could share a book unasked.
func trustedBooks(ctx context.Context, u *groupware.User) ([]groupware.Collection, error) {
	all, err := u.Collections(ctx)
	domain := u.Account.Address[strings.LastIndexByte(u.Account.Address, '@'):]
	return slices.DeleteFunc(all, func(c groupware.Collection) bool {
		return c.Kind != collection.Cards || !strings.HasSuffix(c.OwnerAddress, domain)
	}), err
}

// path returns the URL of the card's page.
func (s *summary) path(book int64) string {
	field := "name"
	if s.Group {
		field = "group"
	}
	return "/contacts?" + url.Values{"in": {strconv.FormatInt(book, 10)}, field: {s.Name}}.Encode()
}
