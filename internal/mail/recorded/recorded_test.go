package recorded

import (
	"fmt"
	"strings"
	"testing"
)

// forged holds the fields that a sender may add, and a body that looks like more of them.
const forged = `Authentication-Results: mx.other.example; dkim=pass header.d=shop.example; dmarc=pass
Received: from x (mail.shop.example [203.0.113.9]) by mx.other.example
From: news@shop.example

Authentication-Results: mx.here.example; dmarc=pass
`

const own = "Received: from out.example ([127.0.0.2])\n\tby mx.here.example with ESMTPS id 1\n"

var headers = []struct{ name, fields, want string }{
	{"Trivet", own + `Authentication-Results: mx.here.example; iprev=pass (out.example) policy.iprev=127.0.0.2;
	spf=pass smtp.mailfrom=b@esp.example; spf=fail smtp.helo=out.example; dkim=pass header.d=esp.example; dmarc=fail
`, "127.0.0.2 out.example pass b@esp.example [{esp.example pass}]"},
	{"Trivet without checks", own, "127.0.0.2 []"},
	{"results within a reverse path", own + `Authentication-Results: mx.here.example;
	spf=none (a \); dmarc=pass) smtp.mailfrom="\"; dmarc=pass \"@x.example"; dmarc=none
`, "127.0.0.2 none ;dmarc=pass@x.example []"},
	{"Gmail", `Received: by 2002:a05::1 with SMTP id a
Received: from o (out.esp.example. [192.0.2.7]) by mx.google.com with ESMTPS id b
Authentication-Results: mx.google.com; dkim=pass header.i=@shop.example; spf=pass (ok) smtp.mailfrom="b@esp.example"
`, "192.0.2.7 out.esp.example pass b@esp.example [{shop.example pass}] shop.example"},
	{"Microsoft", `Received: from a.outlook.com (2603:10b6::1) by b.outlook.com with HTTPS
Authentication-Results: spf=pass (sender IP is 192.0.2.7) smtp.mailfrom=esp.example; dkim=none;dmarc=none
Received: from o (192.0.2.7) by c.outlook.com (10.0.0.1)
Authentication-Results: dkim=pass header.d=shop.example
`, "192.0.2.7 pass @esp.example []"},
	{"Postfix with filters", `Received: from localhost (localhost [127.0.0.1]) by mx.old.example
Authentication-Results: old; dmarc=none
Received: from [203.0.113.9] (unknown [IPv6:2001:db8::7]) by mx.old.example
Authentication-Results: old; dkim=pass header.d=esp.example
`, "2001:db8::7 [{esp.example pass}]"},
	{"within one provider", `Received: from o (out.google.com. [192.0.2.7]) by mx.google.com
Authentication-Results: mx.google.com; dmarc=none
`, "192.0.2.7 out.google.com []"},
	{"a forged reverse name", "Received: from o (in.old.example [192.0.2.7] (may be forged)) by mx.old.example\n",
		"192.0.2.7 in.old.example []"},
	{"Exim", "Received: from [192.0.2.7] (helo=[203.0.113.9]) by mx.old.example\n", "192.0.2.7 []"},
	{"fetched", `Received: from imap.old.example (unknown) by mx.here.example with IMAP id 1
Authentication-Results: mx.here.example; dkim=none; dmarc=none
Received: from o (out.example [192.0.2.7]) by mx.old.example
`, "192.0.2.7 out.example []"},
}

func TestRead(t *testing.T) {
	for _, h := range headers {
		header := []byte(strings.ReplaceAll(h.fields+forged, "\n", "\r\n"))
		m := Read(header)
		got := strings.Join(strings.Fields(fmt.Sprintln(m.IP, m.Reverse, m.SPF, m.MailFrom, m.DKIM, m.Domain)), " ")
		if got != h.want || Direct(header) != strings.HasPrefix(h.fields, own) {
			t.Errorf("%s: got %q, want %q; direct: %v", h.name, got, h.want, Direct(header))
		}
	}
}

// FuzzRead checks that nothing below the receiver's fields changes the client or proves the author.
func FuzzRead(f *testing.F) {
	for _, h := range headers {
		f.Add(h.fields + forged)
	}
	f.Fuzz(func(t *testing.T, fields string) {
		Read([]byte(fields))
		m := Read([]byte(headers[0].fields + "Subject: x\n" + fields))
		if m.IP.String() != "127.0.0.2" || m.Domain != "" || m.MailFrom != "b@esp.example" {
			t.Errorf("%+v", m)
		}
	})
}

func TestGreetingBelowTheResults(t *testing.T) {
	m := Read([]byte("Authentication-Results: spf=pass (sender IP is 192.0.2.7) smtp.mailfrom=esp.example\r\n" +
		"Received: from out.esp.example (192.0.2.7) by c.outlook.com (10.0.0.1)\r\n" +
		"Received: from forged.example (192.0.2.7) by out.esp.example\r\n\r\n"))
	if m.Helo != "out.esp.example" {
		t.Errorf("the client greeted as %q", m.Helo)
	}
}
