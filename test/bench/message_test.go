package bench

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

const (
	messageSize   = 5000 // bytes of every message, as sent
	serialDigits  = 12
	senderDomains = 100
	clientName    = "client.example"
)

// senderDNS starts a DNS server by which all senders pass SPF and DMARC, and returns its address.
func senderDNS(t testing.TB) string {
	w := harness.NewWorld(t)
	w.Record("1.0.0.127.in-addr.arpa. 3600 IN PTR " + clientName + ".")
	w.Record(clientName + ". 3600 IN A 127.0.0.1")
	w.Record(clientName + `. 3600 IN TXT "v=spf1 a -all"`)
	for seed := range uint64(senderDomains) {
		name := senderDomain(seed)
		w.Record(name + ". 3600 IN MX 10 " + clientName + ".")
		w.Record(name + `. 3600 IN TXT "v=spf1 ip4:127.0.0.0/8 -all"`)
		w.Record("_dmarc." + name + `. 3600 IN TXT "v=DMARC1; p=none"`)
	}
	return w.DNS
}

func senderDomain(seed uint64) string { return fmt.Sprintf("firm%02d.example", seed%senderDomains) }

// sender returns the author and reverse path of the message that a seed gives.
func sender(seed uint64) string { return fmt.Sprintf("staff%d@%s", seed, senderDomain(seed)) }

// benchMessage returns a message of messageSize bytes whose first line is From. An even seed gives
// a letter in plain text, an odd one text and HTML with links. serial is the offset of the
// serialDigits digits that make its Message-ID unique.
func benchMessage(seed uint64, to string) (raw []byte, serial int) {
	random := rand.New(rand.NewPCG(seed, 3))
	var b bytes.Buffer
	fmt.Fprintf(&b, "From: Sender %d <%s>\r\nTo: %s\r\nSubject: %s\r\n", seed, sender(seed), to,
		sentence(random, 6))
	b.WriteString("Date: Sun, 22 Nov 2026 12:00:00 +0000\r\nMIME-Version: 1.0\r\nMessage-ID: <")
	serial = b.Len()
	fmt.Fprintf(&b, "%0*d@%s>\r\n", serialDigits, 0, senderDomain(seed))
	end := "\r\n"
	if seed%2 == 0 {
		writeLetter(&b, random, messageSize-200)
	} else {
		writeAlternatives(&b, random, senderDomain(seed))
		end = "\r\n--part--\r\n"
	}
	b.WriteString(strings.Repeat(" ", messageSize-b.Len()-len(end)) + end)
	return b.Bytes(), serial
}

// writeLetter writes a part of plain text, until b has at least size bytes.
func writeLetter(b *bytes.Buffer, random *rand.Rand, size int) {
	b.WriteString("Content-Type: text/plain; charset=utf-8\r\nContent-Transfer-Encoding: 8bit\r\n\r\n")
	for b.Len() < size {
		b.WriteString(sentence(random, 6+random.IntN(8)) + ".\r\n")
	}
}

func writeAlternatives(b *bytes.Buffer, random *rand.Rand, site string) {
	b.WriteString("Content-Type: multipart/alternative; boundary=part\r\n\r\n--part\r\n")
	writeLetter(b, random, messageSize/3)
	b.WriteString("\r\n--part\r\nContent-Type: text/html; charset=utf-8\r\n" +
		"Content-Transfer-Encoding: 8bit\r\n\r\n<html><body>\r\n")
	for b.Len() < messageSize-600 {
		fmt.Fprintf(b, "<p style=\"margin:0 0 12px;font-size:15px\">%s.\r\n%s.\r\n",
			sentence(random, 10), sentence(random, 8))
		fmt.Fprintf(b, "<a href=\"https://www.%s/news/%08x\">%s</a></p>\r\n", site, random.Uint32(),
			sentence(random, 2))
	}
	b.WriteString("</body></html>")
}

// sentence returns n words, of which the first ones of the vocabulary are the most frequent.
func sentence(random *rand.Rand, n int) string {
	words := make([]string, n)
	for i := range words {
		words[i] = vocabulary[int(float64(len(vocabulary))*random.Float64()*random.Float64())]
	}
	text := strings.Join(words, " ")
	return strings.ToUpper(text[:1]) + text[1:]
}

var vocabulary = strings.Fields(`the to and of a in we you for is that it on with this be are have
	will as at our your not can from by please if or about would all next week meeting thanks time
	team project after before new could which there also need some more when should report plan
	draft review Monday Friday morning afternoon office customer order delivery schedule budget
	question answer change version document figures quarter supplier contract agenda notes call
	room train visit summer holiday garden dinner family photos tickets library course workshop
	agreed attached discussed finished prepared received suggested updated postponed confirmed
	however, meanwhile, perhaps, already, together, it’s don’t café 2026 15 300 10:30`)
