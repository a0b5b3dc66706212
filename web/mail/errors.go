package mail

import (
	"errors"

	"trivet/internal/base/memory"
	"trivet/internal/feature/challenge"
	service "trivet/internal/mail"
	"trivet/internal/mail/later"
	"trivet/internal/mail/submit"
	"trivet/storage"
	"trivet/web"
	"trivet/web/mail/internal/quotation"
)

// translations has the page's error for each error of the mail service that users can cause.
var translations = map[error]error{
	memory.ErrBusy:              &storage.Error{Op: "wait for memory", Kind: storage.KindUnavailable, Err: memory.ErrBusy},
	service.ErrNoMailbox:        web.ErrNotFound,
	service.ErrNoUnsubscribe:    web.ErrNotFound,
	service.ErrNoMessage:        web.Refusal(storage.KindNotFound, "mail.problem-gone"),
	service.ErrDenied:           web.Refusal(storage.KindDenied, "mail.problem-rights"),
	service.ErrNotEmpty:         web.Refusal(storage.KindInvalid, "mail.folder-not-empty"),
	service.ErrAlreadySent:      web.Refusal(storage.KindNotFound, "mail.problem-sent"),
	challenge.ErrGone:           web.Refusal(storage.KindNotFound, "release.challenged-gone"),
	later.ErrNotWaiting:         web.Refusal(storage.KindNotFound, "mail.scheduled-gone"),
	service.ErrSignatureTooLong: web.Refusal(storage.KindTooLarge, "mail.problem-signature"),
	quotation.ErrTooLarge:       web.Refusal(storage.KindTooLarge, "compose.too-large-to-quote"),
	service.ErrInvalidName:      web.Refusal(storage.KindTooLarge, "mail.problem-long"),
}

// translate replaces an error of the mail service with one that has a text in each language.
func translate(err error) error {
	for cause, translated := range translations {
		if errors.Is(err, cause) {
			return translated
		}
	}
	return err
}

// explainInvalid replaces an error about invalid input with the text that has a key.
func explainInvalid(err error, key string) error {
	if storage.KindOf(err) == storage.KindInvalid {
		return web.Refusal(storage.KindInvalid, key)
	}
	return err
}

func isNotFound(err error) bool {
	return errors.Is(err, web.ErrNotFound) || storage.KindOf(err) == storage.KindNotFound
}

// refusalKeys are the texts for the refusals of submission, by enhanced status code.
var refusalKeys = map[string]string{
	"5.1.1": "mail.refused-unknown", "4.2.2": "mail.refused-full",
	"4.7.1": "mail.refused-limit", "4.3.0": "mail.refused-later",
}

// refusalText says why a message cannot be sent, in the visitor's language if possible.
func refusalText(v *web.Visit, err error) string {
	if refusal, ok := errors.AsType[*submit.Error](err); ok {
		if key := refusalKeys[refusal.Status()]; key != "" {
			return v.T(key, refusal.Recipient)
		}
		if translated, english := v.Wrong(errors.New(refusal.Text)); english == "" {
			return translated
		}
		return refusal.Text
	}
	text, _ := v.Wrong(translate(err))
	return text
}
