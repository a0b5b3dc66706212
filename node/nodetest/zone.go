package nodetest

import (
	"iter"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"
)

// TXTZone serves TXT records on loopback until the test ends.
func TXTZone(t *testing.T, records map[string]string) (address string) {
	t.Helper()
	return ChangingZone(t, func(name string) (string, bool) {
		text, ok := records[name]
		return text, ok
	})
}

// ChangingZone serves the TXT records that lookup returns at the time of each query. lookup is
// called from other goroutines.
func ChangingZone(t *testing.T, lookup func(name string) (text string, ok bool)) (address string) {
	t.Helper()
	packets, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &dns.Server{
		PacketConn: packets,
		Handler: dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
			reply := new(dns.Msg).SetReply(q)
			name := strings.ToLower(strings.TrimSuffix(q.Question[0].Name, "."))
			if text, ok := lookup(name); ok {
				reply.Answer = []dns.RR{&dns.TXT{
					Hdr: dns.RR_Header{
						Name:   q.Question[0].Name,
						Rrtype: dns.TypeTXT,
						Class:  dns.ClassINET,
						Ttl:    1,
					},
					Txt: slices.Collect(pieces(text)),
				}}
			} else {
				reply.Rcode = dns.RcodeNameError
			}
			w.WriteMsg(reply)
		}),
	}
	up := make(chan struct{})
	server.NotifyStartedFunc = func() { close(up) }
	go server.ActivateAndServe()
	<-up
	t.Cleanup(func() { server.Shutdown() })
	return packets.LocalAddr().String()
}

// pieces splits text into the 255-byte strings of a TXT record (RFC 1035 section 3.3).
func pieces(text string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for piece := range slices.Chunk([]byte(text), 255) {
			if !yield(string(piece)) {
				return
			}
		}
	}
}
