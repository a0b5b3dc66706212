package inbound

import (
	"cmp"
	"io"
	"regexp"
	"slices"
	"strings"

	"trivet/storage/message"
)

// Report holds the unverified claims of a bounce (RFC 3464) or a complaint (RFC 5965). It is part of
// log commands.
type Report struct {
	Complaint bool `cbor:"1,keyasint,omitempty"`
	// Traces lists the ids in the returned header that may name a delivery trace of this server.
	Traces   []string  `cbor:"2,keyasint"`
	Failures []Failure `cbor:"3,keyasint"`
}

// Failure is a recipient that a [Report] names.
type Failure struct {
	Address string `cbor:"1,keyasint"` // in lower case; a complaint may omit it
	Reply   string `cbor:"2,keyasint"`
}

// Limits on what is read of a report.
const (
	maxReportPart = 64 << 10
	maxTraces     = 16
	maxFailures   = 100
	maxReply      = 500
)

var (
	receivedID = regexp.MustCompile(`\sid ([\w-]{16,64})\b`)
	localID    = regexp.MustCompile(`<([\w-]{16,64})@`)
)

// ReadReport returns the report in a message, or nil if it reports no failure or complaint.
func ReadReport(r io.ReaderAt, root *message.Part) (*Report, error) {
	if !root.Multipart() || root.Subtype != "report" {
		return nil, nil
	}
	var report Report
	for _, p := range root.Children[:min(len(root.Children), 4)] {
		content, err := io.ReadAll(io.LimitReader(decoded(r, p), maxReportPart))
		if err != nil {
			return nil, err
		}
		switch p.Subtype {
		case "delivery-status", "global-delivery-status":
			report.Failures = failures(content)
		case "feedback-report":
			report.Complaint, report.Failures = true, complainant(content)
		case "rfc822", "rfc822-headers", "global", "global-headers":
			report.Traces = traces(content)
		}
	}
	if len(report.Traces) == 0 || len(report.Failures) == 0 {
		return nil, nil
	}
	return &report, nil
}

func failures(status []byte) (all []Failure) {
	for block := range strings.SplitSeq(clean(string(status)), "\n\n") {
		fields := []byte(strings.TrimSpace(block) + "\n")
		address := untyped(cmp.Or(field(fields, "Original-Recipient"), field(fields, "Final-Recipient")))
		if address == "" || !strings.HasPrefix(strings.ToLower(field(fields, "Action")), "failed") {
			continue
		}
		reply := untyped(field(fields, "Diagnostic-Code"))
		if code, _, _ := strings.Cut(field(fields, "Status"), " "); !strings.Contains(reply, code) {
			reply = code + " " + reply
		}
		reply = strings.Join(strings.Fields(reply), " ")
		all = append(all, Failure{bare(address), clean(reply[:min(len(reply), maxReply)])})
	}
	return all[:min(len(all), maxFailures)]
}

func complainant(fields []byte) []Failure {
	kind := strings.ToLower(field(fields, "Feedback-Type"))
	if kind != "abuse" && kind != "fraud" {
		return nil
	}
	return []Failure{{bare(field(fields, "Original-Rcpt-To")), "reported as " + kind}}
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
