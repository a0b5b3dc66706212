package compose

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"io"
	"slices"

	"github.com/emersion/go-message/textproto"
)

// Mixed returns a multipart/mixed part, usually a text and its attachments. Like Alternative and
// Related, it returns a single part unchanged.
func Mixed(parts ...Part) Part { return multipart("mixed", nil, parts) }

// Alternative returns versions of the same content, the plainest first.
func Alternative(parts ...Part) Part { return multipart("alternative", nil, parts) }

// Related returns an HTML part together with the [Inline] parts that it refers to (RFC 2387).
func Related(html Part, inline ...Part) Part {
	return multipart("related", map[string]string{"type": "text/html"},
		append([]Part{html}, inline...))
}

// Report returns a multipart/report part (RFC 6522): a text for people, then parts for programs.
func Report(reportType string, parts ...Part) Part {
	return multipart("report", map[string]string{"report-type": reportType}, parts)
}

func multipart(subtype string, params map[string]string, parts []Part) Part {
	switch len(parts) {
	case 0:
		return Text("")
	case 1:
		return parts[0]
	}
	return Multipart(subtype, params, parts)
}

// Multipart returns a multipart of one or more parts, and adds the boundary to params.
func Multipart(subtype string, params map[string]string, parts []Part) Part {
	var p Part
	var seeds []byte
	for _, part := range parts {
		seeds = append(seeds, part.seed[:]...)
		p.header.err = cmp.Or(p.header.err, part.header.err)
	}
	p.seed = sha256.Sum256(seeds)
	// "=_" occurs neither in quoted-printable nor in base64.
	boundary := fmt.Sprintf("=_%x", p.seed[:18])
	if params == nil {
		params = map[string]string{}
	}
	params["boundary"] = boundary
	p.header.parameters("Content-Type", "multipart/"+subtype, params)
	p.setEightBit(slices.ContainsFunc(parts, func(p Part) bool { return p.eightBit }))
	p.write = func(w io.Writer) error { return writeParts(w, boundary, parts) }
	return p
}

func writeParts(w io.Writer, boundary string, parts []Part) error {
	out := textproto.NewMultipartWriter(w)
	if err := out.SetBoundary(boundary); err != nil {
		return err
	}
	for _, part := range parts {
		body, err := out.CreatePart(part.header.build())
		if err == nil {
			err = part.write(body)
		}
		if err != nil {
			return err
		}
	}
	return out.Close()
}
