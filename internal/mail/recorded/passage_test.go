package recorded

import (
	"net/netip"
	"strings"
	"testing"

	"trivet/storage/queue"
)

func TestFormsOfReceived(t *testing.T) {
	const (
		client = "192.0.2.1 a.test"
		below  = "\r\nReceived: from a.test (r.test [192.0.2.1]) by gw.test"
		forged = "\r\nReceived: from bank.test (bank.test [198.51.100.1]) by a.test\r\n"
	)
	for received, want := range map[string]string{
		"from a.test (r.test [192.0.2.1])\r\n\tby gw.test (Postfix) with ESMTP id 1": client,
		"from a.test (r.test. [192.0.2.1]) by mx.google.com with ESMTPS id 1":        client,
		"from a.test (u@r.test [192.0.2.1] (may be forged)) by gw.test":              client,
		"from r.test ([192.0.2.1]:4711 helo=a.test) by gw.test with esmtp (Exim)":    client,
		"from [192.0.2.1] (port=4711 helo=a.test) by gw.test":                        client,
		"from unknown (HELO a.test) (192.0.2.1) by gw.test":                          client,
		"from a.test (192.0.2.1) by gw.test (10.0.0.1) with Microsoft SMTP Server":   client,
		"from a.test (unknown [IPv6:2001:db8::1]) by gw.test":                        "2001:db8::1 a.test",
		"from localhost (localhost [127.0.0.1]) by gw.test" + below:                  client,
		"from gw.test (gw.test [10.0.0.2]) by inner.test" + below:                    client,

		// What the client says does not count.
		"from [10.0.0.2] (unknown [192.0.2.1]) by gw.test":                                "192.0.2.1 [10.0.0.2]",
		"from [192.0.2.1] (helo=[10.0.0.2]) by gw.test":                                   "192.0.2.1 [10.0.0.2]",
		"from a.test (r.test [192.0.2.1]) (Client CN \"[10.0.0.2]\") by gw.test":          client,
		"from a.test (r.test [192.0.2.1]) by gw.test with SMTP for <\" with ESMTPA \"@b>": client,

		"from pc (r.test [192.0.2.1]) (using TLS (256 bits)) by gw.test (Postfix) with ESMTPSA id 1": "",
		"from a.test by gw.test": "",

		// Only Exim puts the true address first.
		"from [192.0.2.1] by gw.test":                            "192.0.2.1 [192.0.2.1]",
		"from [10.0.0.2] [192.0.2.1] by gw.test":                 "",
		"from [10.0.0.2] (helo=u@r.test [192.0.2.1]) by gw.test": "",
		"from [10.0.0.2] (port=u@[192.0.2.1]) by gw.test":        "",
	} {
		c := follow("Received: "+received+forged, gatewayAt("10.0.0.0/8"))
		got := ""
		if c.Unknown == "" {
			got = c.IP.String() + " " + c.Helo
		}
		if got != want {
			t.Errorf("%q: got %q, want %q", received, got, want)
		}
	}
}

const peer = "203.0.113.7"

func gatewayAt(network string) queue.Gateway {
	return queue.Gateway{Name: network, Networks: []netip.Prefix{netip.MustParsePrefix(network)}}
}

func follow(header string, gateways ...queue.Gateway) Passage {
	return Follow([]byte(header), Client{IP: netip.MustParseAddr(peer)}, gateways)
}

func hops(values ...string) (header string) {
	for _, value := range values {
		header += "Received: " + strings.Replace(value, " by ", "\r\n\tby ", 1) + "; Fri, 1 Jan 2027 10:00:00 +0000\r\n"
	}
	return header
}

func exchange(client, server, rest string) string {
	return "from a.gw.test (" + client + ") by b.gw.test (" + server + ") with Microsoft SMTP Server (version=TLS1_2) id " + rest
}

const (
	outsider   = "192.0.2.1"
	postfixIn  = "from a.test (r.test [192.0.2.1]) by gw.test (Postfix) with ESMTPS id 1"
	filterBack = "from localhost (localhost [127.0.0.1]) by gw.test (Postfix) with ESMTP id 2"
	googleOut  = "by mail-f1.gw.test with SMTP id 2 for <ann@home.test>"
	googleIn   = "from a.test (r.test. [192.0.2.1]) by mx.google.com with ESMTPS id 1 (version=TLS1_3)"
	onlineEdge = "15.20.1.1 via Frontend Transport"
	passed     = "dkim=pass header.d=bank.test; dmarc=pass (p=REJECT) header.from=bank.test\r\n"
	googleSaid = "Received-SPF: pass\r\nAuthentication-Results: mx.google.com; " + passed
	ownSaid    = "Authentication-Results: gw.test; " + passed
	onlineSaid = "Authentication-Results: spf=pass (sender IP is 192.0.2.1) smtp.mailfrom=bank.test; " + passed
)

var (
	onlineOut   = hops(exchange("2603:10a6:1:2::9", "2603:10b6:3:4::2", "15.20.1.1"))
	onlineInner = onlineOut + hops(exchange("2603:10a6:1:2:cafe::4", "2603:10a6:1:2::9", onlineEdge))
	onlineIn    = hops(exchange(outsider, "10.1.1.2", onlineEdge))
)

// shapes has headers as gateways write them, and the address to judge, if any.
var shapes = map[string]struct{ header, client string }{
	"Postfix with a pipe": {hops("by gw.test (Postfix, from userid 5001) id 2", postfixIn), outsider},
	"Postfix forwards":    {hops("by gw.test (Postfix) id 2", postfixIn), outsider},
	"amavis": {hops(filterBack, "from gw.test ([127.0.0.1]) by localhost (gw.test [127.0.0.1]) (amavisd-new, port 10024) with ESMTP id 3",
		postfixIn), outsider},
	"qmail":      {hops("(qmail 1 invoked by alias)", "(qmail 2 invoked from network)", "from unknown (HELO a.test) (192.0.2.1) by gw.test with SMTP"), outsider},
	"Exim":       {hops("from mail by gw.test with spam-scanned (Exim 4.96) id 2", "from r.test ([192.0.2.1]:4711) by gw.test with esmtps"), outsider},
	"Sendmail":   {hops("(from ann@localhost) by gw.test (8.17/8.17/Submit) id 2", postfixIn), outsider},
	"Proofpoint": {hops("from pps.filterd (m1.gw.test [127.0.0.1]) by gw.test (8.16/8.16) with SMTP id 2", "from a.test ([192.0.2.1]) by gw.test with ESMTP id 1"), outsider},
	"Mimecast":   {hops("from a.test (192.0.2.1 [192.0.2.1]) (Using TLS) by gw.test with ESMTP id 1"), outsider},

	"Google":          {hops(googleOut, "by 2002:a05:1:2:0:0:0:0 with SMTP id 3", googleIn) + "Received-SPF: none\r\nAuthentication-Results: mx.google.com; spf=none\r\n", outsider},
	"Google's relay":  {hops(googleOut, "from a.test ([192.0.2.1]) by smtp-relay.gmail.com with ESMTPS id 1"), outsider},
	"Google's user":   {hops(googleOut, "from [192.168.1.2] (r.test. [192.0.2.1]) by smtp.gmail.com with ESMTPSA id 1"), peer},
	"Google's API":    {hops(googleOut, "from 123 named unknown by gmailapi.google.com with HTTPREST"), peer},
	"Google's tenant": {hops(googleOut, "from sor.test (sor.test. [203.0.113.41]) by mx.google.com with SMTPS id 1", "by 10.1.1.1 with HTTP"), "203.0.113.41"},
	"Google fetches":  {hops(googleOut, "by 10.1.1.1 with POP3 id 1"), ""},

	"Microsoft 365":          {onlineInner + onlineIn, outsider},
	"Microsoft 365 by IPv6":  {onlineInner + hops(exchange("2603:1030:1:2:cafe::1", "2603:10a6:1:2::3", onlineEdge)), "2603:1030:1:2:cafe::1"},
	"Microsoft 365, no note": {onlineInner + hops(exchange("2603:1030::1", "2603:10a6:1:2::3", "15.20.1.1")), "2603:1030::1"},
	"Microsoft's user":       {onlineOut + hops("from a.gw.test ([fe80::1]) by a.gw.test ([fe80::1%4]) with mapi id 15.20.1.1"), peer},
	"private Exchange":       {hops(exchange("10.0.0.5", "10.0.0.6", "15.2.1"), exchange(outsider, "10.0.0.5", "15.2.1 via Frontend Transport")), outsider},
	"public Exchange":        {hops(exchange("192.0.2.80", "192.0.2.81", "15.1.1")), ""},
	"Exchange's edge":        {hops(exchange("2001:db8:1::1", "2001:db8:2::1", "15.2.1")), "2001:db8:1::1"},

	"office":          {hops("from pc (unknown [192.168.1.20]) by gw.test (Postfix) with ESMTP id 1"), peer},
	"office's server": {hops("from app (app [10.0.0.3]) by gw.test with ESMTP id 2", "by app (Postfix, from userid 0) id 1"), peer},
	"OpenSMTPD":       {hops("from gw.test (gw.test [local]) by gw.test (OpenSMTPD) with ESMTPA id 1"), peer},
	"inner relay":     {hops("from in (in [10.0.0.3]) by gw.test with ESMTP id 2", postfixIn), ""},
	"no address":      {hops("from a.test by gw.test with SMTP id 1"), ""},
	"hidden client":   {hops("by gw.test with ESMTP id 1"), ""},
	"hidden, by HELO": {hops("by gw.test with SMTP id 1"), ""},
}

func judged(p Passage) string {
	if p.Unknown != "" {
		return ""
	}
	return p.IP.String()
}

func TestShapesOfGateways(t *testing.T) {
	for name, shape := range shapes {
		if p := follow(shape.header, gatewayAt("203.0.113.0/24")); judged(p) != shape.client {
			t.Errorf("%s: got %+v, want %q", name, p, shape.client)
		}
	}
	if p := follow("Subject: x\r\n", gatewayAt("203.0.113.0/24")); p.Unknown == "" {
		t.Errorf("without fields: got %+v, want no client", p)
	}
}

// The sender puts results, and each shape with another client, below each shape.
func TestForgedShapes(t *testing.T) {
	for results, said := range map[string]string{"gw.test": ownSaid, googleResults: googleSaid, microsoftResults: onlineSaid} {
		g := gatewayAt("203.0.113.0/24")
		g.Results = results

		for name, shape := range shapes {
			want := shape.client
			if strings.HasPrefix(want, "203.") { // the message no longer begins there
				want = ""
			}

			for forgedName, forged := range shapes {
				fields := said + strings.ReplaceAll(forged.header+said+hops(googleIn)+said, outsider, "198.51.100.1")
				if p := follow(shape.header+fields, g); judged(p) != want || p.Proven != "" {
					t.Errorf("%s over a forged %s: got %+v, want %q and no proof", name, forgedName, p, want)
				}
			}
		}
	}
}

func TestBelievedResults(t *testing.T) {
	for name, c := range map[string]struct{ results, header, want string }{
		"above the inbound hop": {"gw.test", hops(filterBack) + ownSaid + hops(postfixIn), "bank.test"},
		"Google":                {googleResults, hops(googleOut, googleIn) + googleSaid, "bank.test"},
		"Microsoft":             {microsoftResults, onlineInner + onlineSaid + onlineIn, "bank.test"},
		"not chosen":            {"", ownSaid + hops(postfixIn), ""},
		"another name":          {"other.test", ownSaid + hops(postfixIn), ""},
		"of a later hop":        {"gw.test", ownSaid + hops(filterBack, postfixIn), ""},
		"without inbound hop":   {microsoftResults, onlineSaid + shapes["Microsoft's user"].header, ""},
		"a failure":             {"gw.test", strings.Replace(ownSaid, "dmarc=pass", "dmarc=fail", 1) + hops(postfixIn), ""},
		"two verdicts":          {"gw.test", strings.TrimSpace(ownSaid) + "; dmarc=fail\r\n" + hops(postfixIn), ""},
	} {
		g := gatewayAt("203.0.113.0/24")
		g.Results = c.results
		if got := follow(c.header, g).Proven; got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func FuzzFieldsBelowTheInboundHop(f *testing.F) {
	f.Add(ownSaid + onlineInner + onlineIn)
	f.Fuzz(func(t *testing.T, fields string) {
		g := gatewayAt("203.0.113.0/24")
		g.Results = "gw.test"
		follow(fields, g)

		if p := follow(hops(postfixIn)+"To: a\r\n"+fields, g); judged(p) != outsider || p.Proven != "" {
			t.Errorf("got %+v, want %s and no proof", p, outsider)
		}
	})
}
