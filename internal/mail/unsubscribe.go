package mail

import (
	"context"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"trivet/storage/message"
)

// Unsubscription holds the ways to leave a mailing list. A way that is not offered is empty.
type Unsubscription struct {
	OneClick string // an https URL that needs only a POST (RFC 8058)
	Mail     string // a mailto URL without its scheme (RFC 2369 section 3.2)
	Page     string // a URL for a browser
}

// UnsubscribeError reports that a mailing list did not accept a one-click request.
type UnsubscribeError struct {
	URL string
	Err error
}

func (e *UnsubscribeError) Error() string {
	return "the mailing list did not accept the request to unsubscribe: " + e.Err.Error()
}

func (e *UnsubscribeError) Unwrap() error { return e.Err }

// Unsubscribe sends the one-click request that a message of the user's own offers.
func (u *User) Unsubscribe(ctx context.Context, ref Ref) error {
	if _, err := u.OwnMailbox(ctx, ref.Mailbox); err != nil {
		return err
	}
	m, err := u.service.message(ctx, ref)
	if err != nil {
		return err
	}
	header, err := u.service.header(ctx, u.Account.ID, m)
	if err != nil {
		return err
	}
	ways := ParseUnsubscription(header)
	if ways == nil || ways.OneClick == "" {
		return ErrNoUnsubscribe
	}
	if err := u.service.unsubscribe(ctx, ways.OneClick); err != nil {
		u.service.log.Info("a mailing list refused a request to unsubscribe", "error", err)
		return &UnsubscribeError{ways.OneClick, err}
	}
	return nil
}

var (
	// listURL matches the URLs of a List- field (RFC 2369 section 2).
	listURL = regexp.MustCompile(`<([^<>]+)>`)
	// validSignature matches the start of a DKIM signature that passed, in Authentication-Results.
	validSignature = regexp.MustCompile(`dkim=pass[^;]*\bheader\.b=([A-Za-z0-9+/]{4,})`)
)

// ParseUnsubscription reads the List-Unsubscribe fields of a header. It returns nil if they offer
// no way to leave.
func ParseUnsubscription(header []byte) *Unsubscription {
	urls, _ := message.FindHeader(header, "List-Unsubscribe")
	post, _ := message.FindHeader(header, "List-Unsubscribe-Post")
	var ways Unsubscription
	for _, match := range listURL.FindAllStringSubmatch(urls, -1) {
		text := strings.Join(strings.Fields(match[1]), "")
		switch u, err := url.Parse(text); {
		case err != nil:
		case u.Scheme == "mailto" && ways.Mail == "":
			ways.Mail = u.Opaque + "?" + u.RawQuery
		case (u.Scheme == "https" || u.Scheme == "http") && u.Host != "" && ways.Page == "":
			ways.Page = text
		}
	}
	if strings.HasPrefix(ways.Page, "https:") &&
		strings.EqualFold(strings.TrimSpace(post), "List-Unsubscribe=One-Click") &&
		isSigned(header, "list-unsubscribe", "list-unsubscribe-post") {
		ways.OneClick = ways.Page
	}
	if ways == (Unsubscription{}) {
		return nil
	}
	return &ways
}

// isSigned reports whether a DKIM signature that this server verified covers all the named fields
// (RFC 8058 section 4).
func isSigned(header []byte, names ...string) bool {
	results := ""
	for field := range message.Fields(header) {
		switch {
		case field.Is("Authentication-Results") && results == "": // the first is this server's
			results = field.Value()
		case field.Is("DKIM-Signature"):
			tags := parseTags(field.Value())
			signed := strings.Split(strings.ToLower(tags["h"]), ":")
			if slices.ContainsFunc(names, func(n string) bool { return !slices.Contains(signed, n) }) {
				continue
			}
			for _, valid := range validSignature.FindAllStringSubmatch(results, -1) {
				if strings.HasPrefix(tags["b"], valid[1]) {
					return true
				}
			}
		}
	}
	return false
}

// parseTags parses a DKIM tag list (RFC 6376 section 3.2).
func parseTags(list string) map[string]string {
	tags := map[string]string{}
	for tag := range strings.SplitSeq(list, ";") {
		name, value, _ := strings.Cut(tag, "=")
		tags[strings.TrimSpace(name)] = strings.Join(strings.Fields(value), "")
	}
	return tags
}
