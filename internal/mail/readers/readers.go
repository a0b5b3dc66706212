// Package readers chooses the languages of mail that the server writes in a user's name, such as invitations and
// the results of queries.
package readers

import (
	"context"

	"trivet/internal/mail/notice"
	"trivet/storage"
)

// Store is the part of the state that knows accounts' languages.
type Store interface {
	Resolve(ctx context.Context, address string) (storage.Recipient, error)
	Preferences(ctx context.Context, account int64) (map[string]string, error)
}

// Language returns the language of the colleague at an address, or "" where [ByLanguage] takes the sender's.
func Language(ctx context.Context, s Store, address string) (string, error) {
	_, language, err := find(ctx, s, address)
	return language, err
}

// ByLanguage groups recipients by their language. The key of a group is an account that reads that language.
// A recipient on another server, a list, and a colleague whose language is unknown are in the sender's group.
func ByLanguage(ctx context.Context, s Store, sender int64, to []string) (map[int64][]string, error) {
	own, err := languageOf(ctx, s, sender)
	if err != nil {
		return nil, err
	}

	readerOf := map[string]int64{own: sender, "": sender}
	groups := map[int64][]string{}
	for _, address := range to {
		account, language, err := find(ctx, s, address)
		if err != nil {
			return nil, err
		}

		if readerOf[language] == 0 {
			readerOf[language] = account
		}
		groups[readerOf[language]] = append(groups[readerOf[language]], address)
	}
	return groups, nil
}

// find returns the only account behind an address and its language, or zero values.
func find(ctx context.Context, s Store, address string) (account int64, language string, _ error) {
	r, err := s.Resolve(ctx, address)
	if err != nil && storage.KindOf(err) != storage.KindInvalid {
		return 0, "", err
	}
	if len(r.Owners) != 1 || len(r.Groups) > 0 || r.Route.Masked() { // a language would tell who is behind a mask
		return 0, "", nil
	}

	language, err = languageOf(ctx, s, r.Owners[0])
	return r.Owners[0], language, err
}

func languageOf(ctx context.Context, s Store, account int64) (string, error) {
	preferences, err := s.Preferences(ctx, account)
	return preferences[notice.LanguagePreference], err
}
