package sender

import (
	"slices"

	"trivet/internal/spam/writer"
	"trivet/spam"
	"trivet/spam/sign"
)

// isOwnForm reports whether m looks like mail of a hosted domain's contact form: its From is proven, and is
// in that domain or is a service under the domain's name. reasons has the findings on impersonation.
func isOwnForm(m *spam.Message, lists *sign.Lists, reasons []spam.Reason) bool {
	return m.Domain != "" && slices.ContainsFunc(reasons, func(r spam.Reason) bool {
		return r.Name == "phishing.reply-to" || r.Name == "phishing.own-name" && writer.Of(m, lists) != ""
	})
}

// blamesReplyTo reports whether r only says that replies go elsewhere, as they do for every form.
func blamesReplyTo(r spam.Reason) bool {
	return r.Name == "phishing.reply-to" || r.Name == "sign.reply-freemail"
}
