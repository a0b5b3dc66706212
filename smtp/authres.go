package smtp

import (
	"fmt"
	"strings"

	"trivet/spf"
	"trivet/spf/arc"
	"trivet/spf/dmarc"
)

const fieldAuthenticationResults = "Authentication-Results"

// Results formats the results in the syntax of RFC 8601, one string for each method, without this
// server's name.
func (a *Authenticity) Results() []string {
	out := make([]string, 0, 6)
	if a.IP.IsValid() {
		out = append(out, "iprev="+a.Reverse.Result+comment(a.Reverse.Name)+" policy.iprev="+propertyValue(a.IP.String()))
		if a.MailFrom != "" {
			out = append(out, spfResult(a.SPF, "mailfrom", a.MailFrom))
		}
		out = append(out, spfResult(a.Helo, "helo", a.Origin.Helo))
	}

	out = append(out, a.dkimResults()...)
	if a.ARC.Status != arc.None {
		out = append(out, a.arcResult())
	}
	return append(out, a.dmarcResult())
}

func spfResult(v spf.Verdict, identity, name string) string {
	return "spf=" + string(v.Result) + comment(v.Reason) + " smtp." + identity + "=" + propertyValue(name)
}

// dkimResults formats the DKIM results (RFC 8601 section 2.7.1).
func (a *Authenticity) dkimResults() []string {
	if a.Problem != "" {
		return []string{"dkim=permerror" + comment(a.Problem)}
	}
	if len(a.DKIM) == 0 {
		return []string{"dkim=none"}
	}

	var out []string
	for _, s := range a.DKIM {
		note := s.Reason
		if s.KeyBits > 0 && note == "" {
			note = fmt.Sprintf("%d-bit key", s.KeyBits)
		}
		if s.Testing {
			note += ", test mode"
		}

		line := "dkim=" + string(s.Status) + comment(note)
		for _, property := range [][2]string{{"header.d", s.Domain}, {"header.s", s.Selector}, {"header.a", string(s.Algorithm)}, {"header.b", s.Signature}} {
			if property[1] != "" {
				line += " " + property[0] + "=" + propertyValue(property[1])
			}
		}
		out = append(out, line)
	}
	return out
}

func (a *Authenticity) arcResult() string {
	note := a.ARC.Reason
	if a.ARC.Status == arc.Pass {
		note = fmt.Sprintf("i=%d, sealed by %s", len(a.ARC.Domains), a.ARC.Domains[len(a.ARC.Domains)-1])
	}

	status := a.ARC.Status
	if status == arc.TempError {
		status = arc.Fail // RFC 8617 section 10.1 defines no temporary error
	}

	line := "arc=" + string(status) + comment(note)
	if a.IP.IsValid() {
		line += " smtp.remote-ip=" + propertyValue(a.IP.String())
	}
	return line
}

func (a *Authenticity) dmarcResult() string {
	note := a.DMARC.Reason
	if a.DMARC.Record != nil && a.DMARC.Result != dmarc.Fail && !a.believed {
		note = "p=" + string(a.DMARC.Policy)
	}

	line := "dmarc=" + string(a.DMARC.Result) + comment(note)
	if a.DMARC.Domain != "" {
		line += " header.from=" + propertyValue(a.DMARC.Domain)
	}
	return line
}

// maxComment limits a comment, in bytes, so that its line stays below 998.
const maxComment = 200

// comment formats text as a header comment (RFC 5322 section 3.2.2), or returns "" for no text.
func comment(text string) string {
	if text == "" {
		return ""
	}

	text = strings.Map(func(r rune) rune {
		switch {
		case r < ' ' || r > '~':
			return '?'
		case r == '(' || r == ')' || r == '\\':
			return '\''
		}
		return r
	}, text)

	return " (" + text[:min(len(text), maxComment)] + ")"
}

// propertyValue formats the value of a property (RFC 8601 section 2.2), quoted if necessary.
func propertyValue(text string) string {
	isSpaceOrControl := func(r rune) bool { return r <= ' ' || r >= 0x7f && r < 0xa0 }
	plain := text != "" && !strings.ContainsFunc(text, isSpaceOrControl) && !strings.ContainsAny(text, `()<>,;:\"/[]?=`)
	if plain {
		return text
	}

	var out strings.Builder
	out.WriteByte('"')
	for _, r := range text {
		switch {
		case r < ' ' || r == 0x7f:
			out.WriteByte('?')
			continue
		case r == '"' || r == '\\':
			out.WriteByte('\\')
		}
		out.WriteRune(r)
	}

	out.WriteByte('"')
	return out.String()
}

// resultsField returns the Authentication-Results field of the server with the given name.
func resultsField(name string, results []string) []byte {
	b := append(make([]byte, 0, 1024), fieldAuthenticationResults+": "+name...)
	for _, r := range results {
		b = append(b, ";\r\n\t"...)
		b = append(b, r...)
	}
	return append(b, "\r\n"...)
}
