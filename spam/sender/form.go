package sender

import (
	"slices"
	"strings"

	"trivet/internal/spam/writer"
	"trivet/spam"
	"trivet/spam/sign"
)

// isOwnForm reports whether m looks like mail of a hosted domain's contact form: its From is proven, and is
// in that domain or is a service whose whole display name is the domain. reasons has the findings on
// impersonation.
func isOwnForm(m *spam.Message, name string, hosted []string, lists *sign.Lists, reasons []spam.Reason) bool {
	if m.Domain == "" {
		return false
	}
	if slices.Contains(hosted, strings.ToLower(name)) && writer.Of(m, lists) != "" {
		return true
	}
	return slices.ContainsFunc(reasons, func(r spam.Reason) bool { return r.Name == "phishing.reply-to" })
}

// blamesReplyTo reports whether r only says that replies go elsewhere, as they do for every form.
func blamesReplyTo(r spam.Reason) bool {
	return r.Name == "phishing.reply-to" || r.Name == "sign.reply-freemail"
}
