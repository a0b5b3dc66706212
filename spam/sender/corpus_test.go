package sender

import (
	"bytes"
	"cmp"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"trivet/internal/base/textutil"
	"trivet/internal/testkit/need"
	"trivet/spam"
	"trivet/spam/sign"
	"trivet/spam/threat"
	"trivet/storage/message"
)

var (
	recordedResult = regexp.MustCompile(`\b(spf|dkim|dmarc)=(\w+)`)
	recordedSigner = regexp.MustCompile(`dkim=pass[^=]*(?:;[^=]*)?header\.[di]=[^@\s;]*?@?([\w.-]+)(?:[\s;]|$)`)
	recordedPolicy = regexp.MustCompile(`(?i)dmarc=fail\s+(action|\(p)=(quarantine|o?reject)`)
	recordedSender = regexp.MustCompile(`smtp\.mailfrom="?([^\s;"]+)`)
	recordedClient = regexp.MustCompile(`sender IP is\s+([\d.]+)\)`)
	// A Received field as Postfix, Sendmail and Gmail write it: HELO, reverse name, address, receiver.
	recordedHop = regexp.MustCompile(
		`(?s)^from\s+(\S+)\s+\((\S*?)\.?\s*\[(?:IPv6:)?([\da-f.:]+)\].*?\sby\s+(\S+)`)
)

// recorded reads a message of a corpus, with what its receiver noted of the client and of SPF,
// DKIM and DMARC. It makes no DNS queries.
func recorded(t testing.TB, path string) *spam.Message {
	raw, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	// Phishing Pot's placeholder is no valid address, which must not count against a message.
	raw = bytes.ReplaceAll(raw, []byte("<phishing@pot>"), []byte("<phishing@pot.example>"))
	structure, err := message.ScanParts(bytes.NewReader(raw))
	if err != nil {
		t.Fatal(err)
	}
	header := raw[:structure.HeaderSize]
	m := &spam.Message{Header: header, Structure: structure, Raw: bytes.NewReader(raw),
		Author: spam.Authors(header), Trial: true}
	m.MailFrom = strings.Trim(m.Field("Return-Path"), "<> ")
	m.Recipients = []spam.Recipient{{Account: 1}}
	if to := message.ParseAddressList(m.Field("To")); len(to) > 0 && to[0].Host != "" {
		m.Recipients[0].Address = strings.TrimSuffix(to[0].Addr(), ".example")
	}
	results := receiversResults(header)
	recordAuthentication(m, results)
	recordClient(m, results)
	return m
}

// receiversResults returns the Authentication-Results fields of the last server that wrote any.
func receiversResults(header []byte) string {
	fields := message.AllHeaders(header, "Authentication-Results")
	if len(fields) == 0 {
		return ""
	}
	server, _, _ := strings.Cut(fields[0], ";")
	other := func(field string) bool { return !strings.HasPrefix(field, server) }
	return strings.Join(slices.DeleteFunc(fields, other), "; ")
}

func recordAuthentication(m *spam.Message, results string) {
	for _, r := range recordedResult.FindAllStringSubmatch(results, -1) {
		switch {
		case r[1] == "spf" && m.SPF == "":
			m.SPF = r[2]
		case r[1] == "dmarc" && m.DMARC == "":
			m.DMARC = r[2]
		case r[1] == "dkim" && r[2] != "none":
			m.DKIM = append(m.DKIM, spam.Signature{Result: r[2]})
		}
	}
	if sender := recordedSender.FindStringSubmatch(results); sender != nil {
		m.MailFrom = cmp.Or(m.MailFrom, sender[1])
		if threat.Organization(textutil.DomainOf(sender[1])) != threat.Organization(textutil.DomainOf(m.MailFrom)) {
			m.SPF = "" // a list noted this of the message that it received, and sent another
		}
	}
	m.Quarantined = recordedPolicy.MatchString(results)
	domain := textutil.DomainOf(m.Sender())
	organization := threat.Organization(domain)
	for _, signer := range recordedSigner.FindAllStringSubmatch(results, -1) {
		m.DKIMAligned = m.DKIMAligned || threat.Organization(strings.ToLower(signer[1])) == organization
	}
	if m.DKIMAligned && m.DMARC == "" { // the receiver checked only DKIM
		m.DMARC = "pass"
	}
	if m.DMARC == "pass" || m.DKIMAligned {
		m.Domain, m.Organization = domain, organization
	}
}

// recordClient takes the client from the hop at which the message entered the receiver's domain.
// Microsoft's servers note no reverse name.
func recordClient(m *spam.Message, results string) {
	client := recordedClient.FindStringSubmatch(results)
	for _, trace := range message.AllHeaders(m.Header, "Received") {
		if client != nil {
			if words := strings.Fields(trace); len(words) > 2 && words[2] == "("+client[1]+")" {
				m.IP, _ = netip.ParseAddr(client[1])
				m.Helo = words[1]
			}
			continue
		}
		if strings.Contains(trace, "SMTPSA") || strings.Contains(trace, "SMTPA") {
			return // the author's own login
		}
		hop := recordedHop.FindStringSubmatch(trace)
		if hop == nil || threat.Organization(hop[1]) == threat.Organization(hop[4]) {
			continue
		}
		ip, err := netip.ParseAddr(hop[3])
		if err != nil || within(ip, localNetworks()) {
			continue
		}
		switch m.IP, m.Helo = ip, hop[1]; {
		case hop[2] == "" || hop[2] == "unknown":
			m.ReverseResult = "permerror"
		case strings.Contains(trace, "may be forged"):
			m.ReverseResult = "fail"
		default:
			m.ReverseResult, m.Reverse = "pass", hop[2]
		}
		return
	}
}

// corpora are the folders of real mail that TRIVET_CORPORA names, each as its files.
func corpora(t testing.TB) (all [][]string) {
	for dir := range strings.FieldsSeq(os.Getenv("TRIVET_CORPORA")) {
		paths, err := filepath.Glob(filepath.Join(dir, "*"))
		if err != nil || len(paths) == 0 {
			t.Fatal("no messages in", dir, err)
		}
		all = append(all, paths)
	}
	if all == nil {
		need.Missing(t, "TRIVET_CORPORA", "make eval-signs DIRS=…")
	}
	return all
}

// untrained is the filter of a new node, to which every sender is new.
func untrained() *spam.Filter {
	h, store := host(DefaultSettings()), &fake{}
	return &spam.Filter{
		Checks:   []spam.Check{&Guard{Host: h, Store: store, Rates: &Rates{}}},
		Personal: []spam.Personal{&Acquaintance{Host: h, Store: store}},
	}
}

// BenchmarkSigns judges real mail. It prints the rows of spam/sign/counts.txt and how many
// messages would not have reached the inbox, a column for each folder.
func BenchmarkSigns(b *testing.B) {
	filter := untrained()
	var columns []map[string]int
	for _, paths := range corpora(b) {
		counts := map[string]int{"messages": len(paths)}
		for _, path := range paths {
			b.StopTimer()
			m := recorded(b, path)
			b.StartTimer()
			verdict := filter.Judge(b.Context(), m)[0]
			counts[verdict.Action.String()]++
			for _, r := range verdict.Reasons {
				counts[r.Name]++
			}
		}
		columns = append(columns, counts)
	}
	for _, name := range append(append([]string{"messages"}, sign.Names()...), "junk", "reject") {
		fmt.Printf("%-27s", name)
		for _, counts := range columns {
			fmt.Printf(" %5d", counts[name])
		}
		fmt.Println()
	}
}
