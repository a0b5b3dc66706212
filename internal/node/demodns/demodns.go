// Package demodns is the DNS of the demo: a server on loopback that has a few names under .example,
// and says of all others that they have no records. So the demo behaves the same online and offline.
package demodns

import (
	"fmt"
	"net"
	"strings"
	"sync"

	"github.com/miekg/dns"
)

const (
	// Setting is the value of the setting "resolver" that selects this server.
	Setting = "demo"
	// Samples is a domain whose envelope senders pass SPF from anywhere, also for authors at demo.example.
	Samples = "samples.demo.example"
)

// zone is described in docs/demo.md.
const zone = `$TTL 3600
localhost.              A    127.0.0.1
1.0.0.127.in-addr.arpa. PTR  localhost.
mail.demo.example.      A    127.0.0.1
demo.example.           MX   10 mail.demo.example.
demo.example.           TXT  "v=spf1 -all"
_dmarc.demo.example.    TXT  "v=DMARC1; p=reject"
samples.demo.example.   TXT  "v=spf1 +all"
joinery.example.        TXT  "v=spf1 ip4:127.0.0.0/8 ip6:::1 ?all"
_dmarc.joinery.example. TXT  "v=DMARC1; p=none"
`

// Address returns the IP:PORT of the server. The first call starts it, and it ends with the process.
var Address = sync.OnceValues(start)

func start() (string, error) {
	var all records
	parser := dns.NewZoneParser(strings.NewReader(zone), ".", "")
	for record, ok := parser.Next(); ok; record, ok = parser.Next() {
		all = append(all, record)
	}
	if err := parser.Err(); err != nil {
		return "", err
	}

	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		return "", fmt.Errorf("start the demo's DNS server: %w", err)
	}

	go dns.ActivateAndServe(nil, conn, all)
	return conn.LocalAddr().String(), nil
}

type records []dns.RR

// ServeDNS implements [dns.Handler]. It never denies that a name exists, because it cannot know.
func (all records) ServeDNS(w dns.ResponseWriter, query *dns.Msg) {
	reply := new(dns.Msg).SetReply(query)
	for _, question := range reply.Question {
		for _, record := range all {
			if h := record.Header(); h.Rrtype == question.Qtype && strings.EqualFold(h.Name, question.Name) {
				reply.Answer = append(reply.Answer, record)
			}
		}
	}

	_ = w.WriteMsg(reply) // the resolver asks again
}
