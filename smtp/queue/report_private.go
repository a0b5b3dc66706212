package queue

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"trivet/internal/base/lazyregexp"
	"trivet/internal/mail/envelope"
	"trivet/storage"
)

// asWritten returns recipients as the sender may see them: the target of a forward has the address
// that the sender wrote, and its reply does not name it. changed reports whether there is such a target.
func (rp *reporter) asWritten(ctx context.Context, m storage.QueueMessage,
	recipients []storage.QueueRecipient) (shown []storage.QueueRecipient, changed bool, _ error) {
	for _, r := range recipients {
		written, err := rp.writtenAddress(ctx, m, r)
		if err != nil {
			return nil, false, err
		}
		if written != "" && !strings.EqualFold(written, r.Address) {
			r.Reply = withoutNames(r.Reply, r.Address, remoteHost(r))
			r.Address = written
			r.Remote = ""
			changed = true
		}

		if !slices.ContainsFunc(shown, func(other storage.QueueRecipient) bool { return other.Address == r.Address }) {
			shown = append(shown, r)
		}
	}
	return shown, changed, nil
}

// writtenAddress returns the address for which a message was forwarded to r, or "".
func (rp *reporter) writtenAddress(ctx context.Context, m storage.QueueMessage, r storage.QueueRecipient) (string, error) {
	original := originalAddress(r.Original)
	switch {
	case original == "" && isPassedOn(m) && envelope.IsRewritten(m.Sender):
		return m.Custody.For, nil
	case original == "" || isPassedOn(m):
		return original, nil
	}

	// A user's program may give ORCPT for a remote recipient too.
	switch to, err := rp.cfg.Store.Resolve(ctx, original); {
	case err == nil && to.Local:
		return original, nil
	case err != nil && storage.KindOf(err) != storage.KindInvalid:
		return "", err
	}
	return "", nil
}

// unicodeEscape matches a character in an address of the type utf-8 (RFC 6533 section 3).
var unicodeEscape = lazyregexp.New(`\\x\{[0-9A-F]{2,6}\}`)

// originalAddress returns the address in a value of ORCPT.
func originalAddress(value string) string {
	kind, address, _ := strings.Cut(value, ";")
	if !strings.EqualFold(kind, "utf-8") {
		return decodeXtext(address)
	}

	return unicodeEscape.ReplaceAllStringFunc(address, func(escape string) string {
		r, _ := strconv.ParseInt(escape[len(`\x{`):len(escape)-1], 16, 32) // the pattern has checked it
		if unicode.IsControl(rune(r)) {
			return escape // a client's line break must not get into a report
		}
		return string(rune(r))
	})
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
