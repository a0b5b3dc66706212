package submit

import (
	"context"
	"slices"
	"strings"
	"sync"

	"trivet/internal/mail/held"
	"trivet/spam"
	"trivet/storage"
	"trivet/storage/message"
)

// removeForgedFields removes the fields that readers trust because only this server should write
// them: the spam status, and Authentication-Results in our name (RFC 8601 section 5). It applies to
// users' messages too.
func (s *Service) removeForgedFields(ctx context.Context, header []byte) (_ []byte, err error) {
	hosted := sync.OnceValue(func() (domains []storage.Domain) {
		domains, err = s.cfg.Store.Domains(ctx)
		return domains
	})

	header = message.WithoutFields(header, func(f message.Field) bool {
		if !f.Is("Authentication-Results") {
			return f.Is(spam.FieldStatus) || f.Is("X-Spam-Flag") || f.Is(held.OriginalField)
		}

		name := authservID(f.Value())
		return strings.EqualFold(name, s.cfg.Hostname) || isWithin(name, hosted())
	})
	return header, err
}

// isWithin reports whether a host is in one of the hosted domains, as the other nodes are.
func isWithin(host string, hosted []storage.Domain) bool {
	return slices.ContainsFunc(hosted, func(d storage.Domain) bool { return host == d.Name || strings.HasSuffix(host, "."+d.Name) })
}

// authservID returns the name of the server in an Authentication-Results value: its first word
// after any comments, unquoted and in lower case.
func authservID(text string) string {
	for depth := 0; text != ""; text = text[1:] {
		switch c := text[0]; {
		case c == '(':
			depth++
			continue
		case c == ')' && depth > 0:
			depth--
			continue
		case depth > 0 && c == '\\' && len(text) > 1:
			text = text[1:]
			continue
		case depth > 0 || c == ' ' || c == '\t':
			continue
		}

		break
	}

	if rest, quoted := strings.CutPrefix(text, `"`); quoted {
		name, _, _ := strings.Cut(rest, `"`)
		return strings.ToLower(strings.ReplaceAll(name, `\`, ""))
	}

	end := strings.IndexAny(text, " \t;(")
	if end < 0 {
		end = len(text)
	}
	return strings.ToLower(text[:end])
}
