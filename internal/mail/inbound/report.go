package inbound

import (
	"cmp"
	"io"
	"slices"
	"strings"

	"trivet/internal/base/lazyregexp"
	"trivet/internal/mail/bounce"
	"trivet/storage/message"
)

// Report holds the unverified claims of a bounce or a complaint (RFC 5965). It is part of
// log commands.
type Report struct {
	Complaint bool `cbor:"1,keyasint,omitempty"`
	// Traces lists the ids in the returned header that may name a delivery trace of this server.
	Traces   []string  `cbor:"2,keyasint"`
	Failures []Failure `cbor:"3,keyasint"`
	// Returned means that the report came to the return path of the only trace.
	Returned bool `cbor:"4,keyasint,omitempty"`
}

// Failure is a recipient that a [Report] names.
type Failure struct {
	Address string         `cbor:"1,keyasint"` // in lower case; may be empty
	Reply   string         `cbor:"2,keyasint"`
	Verdict bounce.Verdict `cbor:"3,keyasint,omitempty"`
}

// Limits on what is read of a report.
const (
	maxReportPart = 64 << 10
	maxParts      = 16
	maxTraces     = 16
	maxFailures   = 100
	maxReply      = 500
)

var (
	receivedID = lazyregexp.New(`\sid ([\w-]{16,64})\b`)
	localID    = lazyregexp.New(`<([\w-]{16,64})@`)
)

// Envelope describes how a message has arrived.
type Envelope struct {
	NullSender bool
	Trace      string // that the recipient names, if it is a [bounce.ReturnPath]
}

// ReadReport returns the report in a message, or nil if it reports no failure or complaint. With the
// zero Envelope it reads only multipart/report (RFC 6522), because people forward and quote bounces.
func ReadReport(r io.ReaderAt, root *message.Part, e Envelope) (*Report, error) {
	if e == (Envelope{}) && (!root.Multipart() || root.Subtype != "report") {
		return nil, nil
	}
	header, err := io.ReadAll(io.NewSectionReader(r, 0, min(root.BodyOffset, maxReportPart)))
	parts := reportParts{header: header}
	if err := cmp.Or(err, parts.add(r, root)); err != nil {
		return nil, err
	}
	report := parts.report(e)
	if e.Trace != "" {
		report.Traces, report.Returned = []string{e.Trace}, true
	}
	if len(report.Traces) == 0 || len(report.Failures) == 0 {
		return nil, nil
	}
	return &report, nil
}

// reportParts holds the start of the first part of each kind.
type reportParts struct {
	header                           []byte
	text, status, feedback, original string
	receipt                          bool // the message is a read receipt (RFC 8098)
	count                            int
}

func (s *reportParts) add(r io.ReaderAt, p *message.Part) error {
	s.count++
	if p.Multipart() && len(p.Children) > 0 {
		for _, child := range p.Children {
			if err := s.add(r, child); err != nil || s.count > maxParts {
				return err
			}
		}
		return nil
	}
	raw, err := io.ReadAll(io.LimitReader(decoded(r, p), maxReportPart))
	content := clean(string(raw))
	switch strings.TrimPrefix(p.Subtype, "global-") {
	case "delivery-status":
		s.status = cmp.Or(s.status, content)
	case "feedback-report":
		s.feedback = cmp.Or(s.feedback, content)
	case "disposition-notification":
		s.receipt = !strings.Contains(content, "deleted") // as after a reject in Sieve (RFC 5429)
	case "rfc822", "rfc822-headers", "global", "headers":
		s.original = cmp.Or(s.original, content)
	case "html":
		s.text = cmp.Or(s.text, textOf(content))
	default:
		if (p.Type == "text" || p.Multipart()) && len(s.text) < maxReportPart {
			s.text += content + "\n"
		}
	}
	return err
}

func (s *reportParts) report(e Envelope) Report {
	text, quoted := cutOriginal(s.text)
	report := Report{Traces: traces([]byte(cmp.Or(s.original, quoted)))}
	if report.Traces == nil {
		report.Traces = quotedTraces(s.text + "\nMessage-ID: " + field(s.header, "In-Reply-To"))
	}
	sender := cmp.Or(addresses(s.header, "To")...)
	switch {
	case s.feedback != "":
		report.Complaint, report.Failures = true, complainant([]byte(s.feedback))
		return report
	case s.receipt:
		return report
	}
	report.Failures = failures(s.status, text, sender)
	if report.Failures == nil && e != (Envelope{}) && !otherAction.MatchString(s.status+"\n"+text) &&
		isBounce(s.header, text) {
		report.Failures = textFailures(s.header, text+"\n"+s.status, sender)
	}
	return report
}

var otherAction = lazyregexp.New(`(?im)^action: *(delayed|deliver|relayed|expanded)`)

// failures returns the failed recipients of a status part (RFC 3464). text is the part for people.
func failures(status, text, sender string) (all []Failure) {
	command := refusedCommand(text)
	for block := range strings.SplitSeq(status, "\n\n") {
		fields := []byte(strings.TrimSpace(block) + "\n")
		final := bare(untyped(field(fields, "Final-Recipient")))
		f := Failure{Address: cmp.Or(bare(untyped(field(fields, "Original-Recipient"))), final)}
		if f.Address == "" || !strings.HasPrefix(strings.ToLower(field(fields, "Action")), "failed") {
			continue
		}
		reply := untyped(field(fields, "Diagnostic-Code"))
		if code, _, _ := strings.Cut(field(fields, "Status"), " "); !strings.Contains(reply, code) {
			reply = code + " " + reply
		}
		f.Reply = oneLine(reply)
		// Another address is a member of an alias or the target of a forward.
		if cmp.Or(final, f.Address) == f.Address && !namesAnother(f.Reply, f.Address) {
			f.Verdict = bounce.Judge(command, f.Reply, sender)
		}
		all = append(all, f)
	}
	return all[:min(len(all), maxFailures)]
}

func oneLine(reply string) string {
	reply = strings.Join(strings.Fields(reply), " ")
	return clean(reply[:min(len(reply), maxReply)])
}

func complainant(fields []byte) []Failure {
	kind := strings.ToLower(field(fields, "Feedback-Type"))
	if kind != "abuse" && kind != "fraud" {
		return nil
	}
	return []Failure{{Address: bare(field(fields, "Original-Rcpt-To")), Reply: "reported as " + kind}}
}

// untyped returns a value without its type, such as "rfc822;".
func untyped(value string) string { return strings.TrimSpace(value[strings.IndexByte(value, ';')+1:]) }

func bare(address string) string { return strings.ToLower(clean(strings.Trim(address, "<>"))) }

func traces(header []byte) (ids []string) {
	if found := localID.FindStringSubmatch(field(header, "Message-ID")); found != nil {
		ids = append(ids, found[1])
	}
	for _, received := range slices.Backward(message.AllHeaders(header, "Received")) {
		if found := receivedID.FindStringSubmatch(received); found != nil && len(ids) < maxTraces {
			ids = append(ids, found[1])
		}
	}
	return ids
}
