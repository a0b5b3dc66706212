package mail

import (
	"cmp"

	"trivet/internal/mail/readable"
	"trivet/storage/message"
)

// numberedPart is a MIME part with its number (RFC 9051 section 6.4.5).
type numberedPart struct {
	part *message.Part
	at   string
}

// bodyPlan sorts the parts of a message by how they are shown.
type bodyPlan struct {
	texts, files []numberedPart
	inline       []numberedPart // images that HTML may refer to by Content-ID
}

func planBody(root *message.Part) bodyPlan { return planEnclosed(root, "") }

// planEnclosed plans a message that is the part of another one with a number.
func planEnclosed(root *message.Part, at string) bodyPlan {
	numbered := func(parts []readable.Part) (all []numberedPart) {
		for _, p := range parts {
			all = append(all, numberedPart{p.Part, p.Number})
		}
		return all
	}

	plan := readable.NewPlan(root, at)
	return bodyPlan{numbered(plan.Texts), numbered(plan.Files), numbered(plan.Inline)}
}

// decodedSize estimates the size of a part without its transfer encoding.
func decodedSize(p *message.Part) int64 {
	if p.Encoding == "base64" {
		return p.BodySize * 3 / 4 * 76 / 78
	}
	return p.BodySize
}

// partFileName returns the name under which a part is downloaded.
func partFileName(p *message.Part, at string) string {
	if name := cleanName(p.Filename()); name != "" {
		return name
	}
	switch {
	case p.Enclosed():
		return cmp.Or(cleanName(message.DecodeHeader(p.Envelope.Subject)), "message-"+at) + ".eml"
	case p.Type == "text" && p.Subtype == "calendar":
		return "invitation.ics"
	case p.Subtype == "plain":
		return "part-" + at + ".txt"
	}
	if p.Type == "message" { // such as delivery-status, which is readable text
		return cleanName(p.Subtype) + ".txt"
	}
	return "part-" + at + "." + p.Subtype
}
