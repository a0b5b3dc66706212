package sender

import (
	"slices"

	"trivet/internal/spam/writer"
	"trivet/spam"
	"trivet/spam/sign"
)

// nameAtService is the points for a contact's name at what may be a service. Junk takes one more sign.
const nameAtService = 1.5

// allowForService lowers the reason for a contact's name if From is proven and no free mailbox, since
// services write under their users' names. It removes the reason if the message was sent for one of
// namesakes, the contacts with that name.
func allowForService(m *spam.Message, lists *sign.Lists, namesakes []string, reasons []spam.Reason) []spam.Reason {
	i := slices.IndexFunc(reasons, func(r spam.Reason) bool { return r.Name == "phishing.known-name" })
	if i < 0 || m.Domain == "" || lists.Freemail(m.Domain) {
		return reasons
	}

	if slices.Contains(namesakes, writer.Of(m, lists)) {
		return slices.Delete(reasons, i, i+1)
	}
	reasons[i].Points = nameAtService
	return reasons
}
