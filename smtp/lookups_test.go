package smtp

import (
	"io"
	"net"
	"net/netip"
	"sync"
	"testing"
	"time"

	miekg "github.com/miekg/dns"

	"trivet/dns"
	"trivet/spf"
	"trivet/spf/dmarc"
)

// The server answers nothing until it has the first question of each check of the origin.
func TestLookupsOverlap(t *testing.T) {
	var unasked sync.WaitGroup
	asked := map[string]func(){}
	for _, name := range []string{"1.2.0.192.in-addr.arpa.", "client.example.", "sender.example."} {
		unasked.Add(1)
		asked[name] = sync.OnceFunc(unasked.Done)
	}

	packets, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer packets.Close()

	go miekg.ActivateAndServe(nil, packets, miekg.HandlerFunc(func(w miekg.ResponseWriter, q *miekg.Msg) {
		if note := asked[q.Question[0].Name]; note != nil {
			note()
		}
		unasked.Wait()
		w.WriteMsg(new(miekg.Msg).SetRcode(q, miekg.RcodeNameError))
	}))

	r := dns.New(dns.Config{Servers: []string{packets.LocalAddr().String()}, Timeout: 30 * time.Second, Attempts: 1})
	e := NewEvidence()
	io.WriteString(e, "From: a@author.example\r\n\r\nHello\r\n")

	a := e.Examine(t.Context(), r, Origin{IP: netip.MustParseAddr("192.0.2.1"), Helo: "client.example",
		MailFrom: "a@sender.example"}, testClock())
	if a.Reverse.Result != "permerror" || a.Helo.Result != spf.None || a.SPF.Result != spf.None ||
		a.DMARC.Result != dmarc.None {
		t.Errorf("a check was not answered: %+v", a)
	}
}
