package sender

import (
	"bytes"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"trivet/internal/need"
	"trivet/spam"
	"trivet/spam/sign"
	"trivet/spam/threat"
	"trivet/storage/message"
)

var (
	recordedResult = regexp.MustCompile(`\b(spf|dkim|dmarc)=(\w+)`)
	recordedSigner = regexp.MustCompile(`dkim=pass[^;]*header\.[di]=@?([\w.-]+)`)
	recordedPolicy = regexp.MustCompile(`(?i)dmarc=fail\s+(action|\(p)=(quarantine|o?reject)`)
	recordedClient = regexp.MustCompile(`sender IP is\s+([\d.]+)\)`)
)

// recorded reads a message of a corpus, with what its receiver noted of SPF, DKIM, DMARC and the
// greeting. Reverse DNS is not known.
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
	results := strings.Join(message.AllHeaders(header, "Authentication-Results"), ";")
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
	m.Quarantined = recordedPolicy.MatchString(results)
	if client := recordedClient.FindStringSubmatch(results); client != nil {
		for _, trace := range message.AllHeaders(header, "Received") {
			if words := strings.Fields(trace); len(words) > 2 && words[2] == "("+client[1]+")" {
				m.IP, _ = netip.ParseAddr(client[1])
				m.Helo = words[1]
			}
		}
	}
	domain, signer := domainOf(m.Sender()), recordedSigner.FindStringSubmatch(results)
	organization := threat.Organization(domain)
	if m.DMARC == "pass" || signer != nil && threat.Organization(signer[1]) == organization {
		m.Domain, m.Organization = domain, organization
	}
	return m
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
