// Package notice writes the mail in which the server tells a user about an event or a problem. Its
// catalogues have the texts that no web page shares.
package notice

import (
	"cmp"
	"context"
	"embed"
	"fmt"
	"net/mail"
	"time"

	"trivet/internal/base/i18n"
	"trivet/internal/base/textutil"
	"trivet/internal/mail/compose"
)

//go:embed messages
var messageFiles embed.FS

var catalogues = i18n.Embedded(messageFiles)

// LanguagePreference names the preference in which the web pages record an account's language.
const LanguagePreference = "language"

// Store has the preferences of accounts.
type Store interface {
	Preferences(ctx context.Context, account int64) (map[string]string, error)
}

// Language returns the code of an account's language. It returns that of English if the language is
// unknown or cannot be read, so that a notice is sent anyway. store may be nil.
func Language(ctx context.Context, store Store, account int64) string {
	if store == nil {
		return "en"
	}
	preferences, _ := store.Preferences(ctx, account)
	return cmp.Or(preferences[LanguagePreference], "en")
}

// Translator formats the text for a key.
type Translator func(key string, args ...any) string

// Texts returns the translator of this package's texts into an account's [Language].
func Texts(ctx context.Context, store Store, account int64) Translator {
	code := Language(ctx, store, account)
	return func(key string, args ...any) string { return catalogues().For(code, key).Text(key, args...) }
}

// Compose returns a notice from the postmaster of the recipient's domain. id identifies the
// occasion, so that a retry has the same Message-ID.
func Compose(id [32]byte, date time.Time, to, subject string, body compose.Part) *compose.Message {
	domain := textutil.DomainOf(to)
	return &compose.Message{
		From:          mail.Address{Address: "postmaster@" + domain},
		To:            []mail.Address{{Address: to}},
		Subject:       subject,
		Date:          date,
		ID:            fmt.Sprintf("<%x@%s>", id[:16], domain),
		AutoSubmitted: "auto-generated",
		Body:          body,
	}
}
