package queue

import (
	"slices"
	"strings"

	"trivet/internal/mail/envelope"
	"trivet/storage"
)

// asWritten returns recipients as an outside sender may see them: the target of a forward has the address
// that the sender wrote, and its reply does not name it. changed reports whether there is such a target.
func asWritten(m storage.QueueMessage, recipients []storage.QueueRecipient) (shown []storage.QueueRecipient, changed bool) {
	for _, r := range recipients {
		if written := writtenAddress(m, r); written != "" && !strings.EqualFold(written, r.Address) {
			r.Reply = withoutNames(r.Reply, r.Address, remoteHost(r))
			r.Address = written
			r.Remote = ""
			changed = true
		}

		if !slices.ContainsFunc(shown, func(other storage.QueueRecipient) bool { return other.Address == r.Address }) {
			shown = append(shown, r)
		}
	}
	return shown, changed
}

// writtenAddress returns the address for which another server's message was forwarded to r, or "".
func writtenAddress(m storage.QueueMessage, r storage.QueueRecipient) string {
	_, original, _ := strings.Cut(r.Original, ";")
	switch {
	case !isPassedOn(m):
		return ""
	case original == "" && envelope.IsRewritten(m.Sender):
		return m.Custody.For
	}
	return decodeXtext(original)
}

// withoutNames replaces the words of a reply that contain an address, one of its parts, or the name of a host.
func withoutNames(reply, address, host string) string {
	local, domain, _ := strings.Cut(strings.ToLower(address), "@")
	isSeparator := func(c rune) bool { return strings.ContainsRune(`<>"'()[]:;,/@`, c) }

	words := strings.Fields(reply)
	for i, word := range words {
		word = strings.ToLower(strings.TrimSuffix(word, "."))
		if strings.Contains(word, domain) || host != "" && strings.Contains(word, host) ||
			strings.Contains(word, "@") || slices.Contains(strings.FieldsFunc(word, isSeparator), local) {
			words[i] = "..."
		}
	}
	return strings.Join(words, " ")
}
