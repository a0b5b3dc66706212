package mail

import (
	"crypto/tls"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// lastLine ends the text of every generated message.
const lastLine = "The-end"

// mailCase is a client with one message, and the domain that the message is for.
type mailCase struct {
	random *rand.Rand
	traits []string // describe the case
	listed listedDifference

	client            string
	tls               *tls.Config
	preamble          []string
	hello, mail, rcpt string        // %s is the address
	parameters        string        // of MAIL
	newline           string        // of commands
	delay             time.Duration // before the message

	sender                       string
	recipients                   []string
	header, separator, body, end string

	domain string
	dns    string // what is odd about its records
	hosts  []*farHost
}

// generateCase returns a case of sending, of receiving, of submission, or of a listed difference.
func generateCase(seed uint64) *mailCase {
	c := plainCase(seed)

	switch kind := c.random.IntN(20); {
	case kind < 1:
		c.deferEverywhere()
	case kind < 11:
		c.generateDomain()
		c.applyOne(contentTraits)
	case kind < 15:
		c.comeFromOutside()
		fallthrough
	case kind < 19:
		c.applyOne(dialogueTraits)
		c.applyOne(contentTraits)
	default:
		c.listed = oneOf(c, listedDifferences...)
		c.traits = []string{c.listed.row}
		c.listed.arrange(c, c.hosts[0].servers[0])
	}
	return c
}

// plainCase returns a faultless submission for a domain with two faultless hosts.
func plainCase(seed uint64) *mailCase {
	c := &mailCase{
		random: rand.New(rand.NewPCG(seed, 0)), client: deviceAddress,
		hello: "EHLO client.test", mail: "MAIL FROM:<%s>", rcpt: "RCPT TO:<%s>", newline: "\r\n",
		sender: "ann@" + comparedDomain, domain: fmt.Sprintf("d%d.test", seed),
		separator: "\r\n", body: "Text\r\n", end: "\r\n.\r\n",
	}
	c.recipients = []string{"r1@" + c.domain}
	c.header = "From: <" + c.sender + ">\r\nSubject: Case\r\n"

	for _, place := range []string{"mx1", "mx2"} {
		s := &farServer{place: place, replies: map[string]string{}, extensions: []string{"8BITMIME", "SMTPUTF8"}}
		c.hosts = append(c.hosts, &farHost{servers: []*farServer{s}})
	}
	return c
}

func (c *mailCase) comeFromOutside() {
	c.traits = append(c.traits, "from outside")
	c.client = outsideAddress
	c.header = strings.ReplaceAll(c.header, c.sender, "bob@outside.test")
	c.sender = "bob@outside.test"
	c.recipients = []string{"ann+" + strings.Trim(c.domain, "d.tes") + "@" + comparedDomain}
}

func oneOf[T any](c *mailCase, choices ...T) T { return choices[c.random.IntN(len(choices))] }

func (c *mailCase) oneIn(n int) bool { return c.random.IntN(n) == 0 }

// trait picks one of the choices, and adds it to the description.
func (c *mailCase) trait(place string, choices ...string) string {
	choice := oneOf(c, choices...)
	c.traits = append(c.traits, strings.TrimSpace(place+" "+choice))
	return choice
}

func (c *mailCase) applyOne(traits map[string]func(*mailCase)) {
	if !c.oneIn(4) {
		traits[c.trait("", slices.Sorted(maps.Keys(traits))...)](c)
	}
}

func (c *mailCase) generateDomain() {
	for i := range c.random.IntN(3) {
		c.recipients = append(c.recipients, fmt.Sprintf("r%d@%s", i+2, c.domain))
	}
	if c.oneIn(6) {
		c.dns = c.trait("", "no such domain", "null MX", "no MX", "MX lookup fails", "MX lookup is refused",
			"domain is a CNAME")
	}

	c.hosts = nil
	for i, addresses := range oneOf(c, []int{1}, []int{2}, []int{1, 1}, []int{2, 1}, []int{1, 2}, []int{1, 1, 1}) {
		h, place := &farHost{}, fmt.Sprint("mx", i+1)
		if c.oneIn(7) {
			h.dns = c.trait(place, "no address", "MX is an address", "host is a CNAME", "A lookup fails",
				"AAAA lookup fails")
		}
		for j := range addresses {
			h.servers = append(h.servers, c.generateServer(place+"ab"[j:j+1]))
		}
		h.servers[0].ipv6 = c.oneIn(4)
		c.hosts = append(c.hosts, h)
	}
}

// deferEverywhere gives the domain five hosts that read the message, and defer it.
func (c *mailCase) deferEverywhere() {
	replies := map[string]string{"END": c.trait("five hosts:", "451 4.3.0 Error", "421 4.7.28 Rate limited")}
	c.hosts = slices.Repeat([]*farHost{{servers: []*farServer{{replies: replies}}}}, 5)
}

func (c *mailCase) generateServer(place string) *farServer {
	s := &farServer{place: place, replies: map[string]string{}, maxLine: oneOf(c, 0, 1000)}
	for _, name := range []string{"PIPELINING", "8BITMIME", "SIZE 9000000", "DSN", "SMTPUTF8", "CHUNKING"} {
		if !c.oneIn(3) {
			s.extensions = append(s.extensions, name)
		}
	}
	if c.oneIn(2) {
		s.tls = &tls.Config{}
	}

	switch c.random.IntN(5) {
	case 0, 1:
		c.addFault(s)
	case 2:
		serverTraits[c.trait(place, slices.Sorted(maps.Keys(serverTraits))...)](s)
	}
	return s
}

// addFault makes one step of a server fail.
func (c *mailCase) addFault(s *farServer) {
	step := oneOf(c, "CONNECT", "EHLO", "STARTTLS", "HANDSHAKE", "EHLO in TLS", "MAIL", "RCPT", "RCPT r2",
		"DATA", "END", "RSET", "QUIT")
	replies := []string{"421 4.3.2 Closing", "450 Busy", "451 4.3.0 Error", "452 4.3.1 Disk full",
		"500 What", "501 5.5.4 Syntax", "530 5.7.0 Log in", "550 5.7.1 Denied", "554 No"}
	if step != "END" {
		replies = append(replies, hangUp, hangUp, hang)
	}
	s.replies[step] = c.trait(s.place+" "+step+":", replies...)

	switch step {
	case "STARTTLS", "HANDSHAKE", "EHLO in TLS":
		s.tls = &tls.Config{}
		c.delay = 2 * time.Second // see postfixSettings
	case "DATA":
		s.extensions = slices.DeleteFunc(s.extensions, func(name string) bool { return name == "CHUNKING" })
	}
}

func onlySuite(version, suite uint16) *tls.Config {
	return &tls.Config{MinVersion: version, MaxVersion: version, CipherSuites: []uint16{suite}, InsecureSkipVerify: true}
}

// serverTraits are oddities of servers. A comment names the parameter with which Postfix meets one.
var serverTraits = map[string]func(*farServer){
	"is down": func(s *farServer) { s.down = true },
	// smtp_skip_5xx_greeting
	"greets with 554": func(s *farServer) { s.replies["CONNECT"] = "554 5.3.2 Not now" },
	// smtp_always_send_ehlo
	"greets without ESMTP":    func(s *farServer) { s.replies["CONNECT"] = "220 far.test" },
	"greets in several lines": func(s *farServer) { s.replies["CONNECT"] = "220-far.test\n220-\n220 Hello" },
	"has a line without code": func(s *farServer) { s.replies["CONNECT"] = "220-far.test\r\nNo spam\r\n220 Hello" },
	"mixes codes":             func(s *farServer) { s.replies["RCPT"] = "251-Not local\r\n250 Ok" },
	// line_length_limit
	"replies at length": func(s *farServer) { s.replies["END"] = "250 " + strings.Repeat("ok ", 1000) },
	// smtp_pix_workarounds
	"is behind a PIX": func(s *farServer) {
		s.replies["CONNECT"] = "220 ****************"
		s.replies["EHLO"] = hangUp
	},
	"has a SIZE of 0":    func(s *farServer) { s.extensions = []string{"size 0", "8bitmime"} },
	"has a full mailbox": func(s *farServer) { s.replies["RCPT r2"] = "552 5.2.2 Mailbox full" },
	"hangs up after refusing": func(s *farServer) {
		s.replies["MAIL"] = "550 5.7.1 Blocked"
		s.replies["RSET"] = hangUp
	},
	"finds it too large": func(s *farServer) { s.replies["END"] = "552 5.3.4 Too large" },
	"lacks its BDAT": func(s *farServer) {
		s.extensions = append(s.extensions, "CHUNKING")
		s.replies["BDAT"] = "502 5.5.1 Not implemented"
	},
	// smtp_tls_ciphers, smtp_tls_protocols
	"has RSA key exchange": func(s *farServer) { s.tls = onlySuite(tls.VersionTLS12, tls.TLS_RSA_WITH_AES_128_GCM_SHA256) },
	"has TLS 1.0":          func(s *farServer) { s.tls = onlySuite(tls.VersionTLS10, tls.TLS_RSA_WITH_AES_128_CBC_SHA) },
}

// dialogueTraits are oddities of printers, scripts and old servers.
var dialogueTraits = map[string]func(*mailCase){
	// smtpd_helo_required
	"no HELO":           func(c *mailCase) { c.hello = "" },
	"HELO":              func(c *mailCase) { c.hello = "HELO printer" },
	"HELO with spaces":  func(c *mailCase) { c.hello = "HELO Office Printer 2" },
	"HELO with symbols": func(c *mailCase) { c.hello = oneOf(c, "EHLO (none)", "EHLO büro", "HELO a@b") },
	"other commands":    func(c *mailCase) { c.preamble = []string{"EHLO a", "", "NOOP", "XFOO", "RSET", "VRFY a"} },
	"lower case":        func(c *mailCase) { c.mail = "mail from:<%s>" },
	"spaces":            func(c *mailCase) { c.mail = oneOf(c, "MAIL FROM: <%s> ", "MAIL  FROM:<%s>", "MAIL\tFROM:<%s>") },
	// strict_rfc821_envelopes
	"sender without brackets":    func(c *mailCase) { c.mail = "MAIL FROM: %s" },
	"recipient without brackets": func(c *mailCase) { c.rcpt = "RCPT TO:%s" },
	"name in the path":           func(c *mailCase) { c.mail = "MAIL FROM:<Scanner <%s>>" },
	"double brackets":            func(c *mailCase) { c.rcpt = "RCPT TO:<<%s>>" },
	"spaces in the path":         func(c *mailCase) { c.rcpt = "RCPT TO:< %s >" },
	"final dot":                  func(c *mailCase) { c.rcpt = "RCPT TO:<%s.>" },
	"source route":               func(c *mailCase) { c.mail = "MAIL FROM:<@relay.test:%s>" },
	"null sender":                func(c *mailCase) { c.sender = "" },
	// append_at_myorigin
	"sender without domain": func(c *mailCase) { c.sender = "root" },
	// strict_smtputf8
	"undeclared UTF-8":  func(c *mailCase) { c.sender = strings.Replace(c.sender, "@", "+ü@", 1) },
	"SIZE and BODY":     func(c *mailCase) { c.parameters = " size=10 body=7bit" },
	"AUTH parameter":    func(c *mailCase) { c.parameters = " AUTH=<>" },
	"unknown parameter": func(c *mailCase) { c.parameters = " FOO=1" },
	"TLS":               func(c *mailCase) { c.tls = &tls.Config{InsecureSkipVerify: true} },
	"only RSA":          func(c *mailCase) { c.tls = onlySuite(tls.VersionTLS12, tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256) },
	"RSA key exchange": func(c *mailCase) {
		c.comeFromOutside()
		c.tls = onlySuite(tls.VersionTLS12, tls.TLS_RSA_WITH_AES_128_CBC_SHA)
	},
	"relaying": func(c *mailCase) {
		c.client = outsideAddress
		c.recipients = []string{"r1@" + c.domain}
	},
}

// contentTraits are oddities of messages.
var contentTraits = map[string]func(*mailCase){
	// smtp_line_length_limit
	"long line":        func(c *mailCase) { c.body = strings.Repeat("<p>a</p>", oneOf(c, 200, 9000)) + "\r\n" },
	"long header line": func(c *mailCase) { c.header += "X-Token: " + strings.Repeat("a", 1500) + "\r\n" },
	// message_reject_characters, smtpd_forbid_bare_newline
	"NUL":            func(c *mailCase) { c.body = "a\x00b\r\n" },
	"bare CR":        func(c *mailCase) { c.body = "10%\r100%\r\r\n" },
	"bare LF":        func(c *mailCase) { c.body = "a\nb\n" },
	"header with LF": func(c *mailCase) { c.header = strings.ReplaceAll(c.header, "\r", "") },
	"dots":           func(c *mailCase) { c.body = "..\r\n..a\r\n" },
	// strict_7bit_headers, strict_8bitmime, disable_mime_output_conversion
	"8-bit header":       func(c *mailCase) { c.header += "Comments: B\xfcro\r\n" },
	"8-bit text":         func(c *mailCase) { c.body = "Grüße\r\n" },
	"broken MIME":        func(c *mailCase) { c.header += "Content-Type: multipart/mixed; boundary=none\r\n" },
	"empty header":       func(c *mailCase) { c.header = "" },
	"no header":          func(c *mailCase) { c.header = "The door is open\r\n" },
	"no empty line":      func(c *mailCase) { c.separator = "" },
	"mbox line":          func(c *mailCase) { c.header = "From root Mon Jan  5 10:00:00 2026\r\n" + c.header },
	"odd date":           func(c *mailCase) { c.header += "Date: 05.01.26\r\nMessage-ID: 1\r\n" },
	"space before colon": func(c *mailCase) { c.header += "To : someone\r\n" },
	// local_header_rewrite_clients
	"From of cron": func(c *mailCase) { c.header = "From: root (Cron Daemon)\r\nTo: root\r\n" },
	// hopcount_limit
	"loop": func(c *mailCase) { c.header = strings.Repeat("Received: by a\r\n", 101) + c.header },
}

// listedDifference is a case in which Trivet differs on purpose. It is combined with nothing else, so
// that it excuses nothing else.
type listedDifference struct {
	row     string // in docs/reference/smtp.md
	outcome string // with Trivet
	arrange func(c *mailCase, first *farServer)
}

var listedDifferences = []listedDifference{
	{"no reply to the end of a message", outcomeDeferred, func(c *mailCase, s *farServer) {
		s.replies["END"] = oneOf(c, hang, hangUp)
	}},
	{"5.3.1, 5.3.2 or 5.4.5 in a transaction", "delivered to mx2", func(c *mailCase, s *farServer) {
		s.replies[oneOf(c, "MAIL", "RCPT", "END")] = oneOf(c, "554 5.3.1 Full", "554 5.3.2 Off", "550 5.4.5 Busy")
	}},
	{"a host refuses both EHLO and HELO", "delivered to mx2", func(_ *mailCase, s *farServer) {
		s.replies["EHLO"] = "550 5.7.1 Go away"
		s.replies["HELO"] = "550 5.7.1 Go away"
	}},
	{"a server asks for less", outcomeDeferred, func(c *mailCase, s *farServer) {
		s.replies[oneOf(c, "MAIL", "RCPT", "END")] = "421 4.7.28 Rate limited"
	}},
	{"a lesser host refuses to relay", outcomeDeferred, func(c *mailCase, s *farServer) {
		s.replies["RCPT"] = "450 Greylisted"
		c.hosts[1].servers[0].replies["RCPT"] = "554 5.7.1 Relay access denied"
	}},
	{"NUL in the header", outcomeRefused, func(c *mailCase, _ *farServer) { c.header += "X-Name: a\x00\r\n" }},
	{"a user's header has text between its fields", outcomeRefused, func(c *mailCase, _ *farServer) {
		c.header += "a broken line\r\nBcc: hidden@far.test\r\n"
	}},
	{"a greeting has no name, or only asterisks", "delivered to mx1 with TLS", func(c *mailCase, s *farServer) {
		s.tls = &tls.Config{}
		s.replies["CONNECT"] = oneOf(c, "220", "220 ****************")
	}},
	{"every host greets with 521 or 556", outcomeBounced, func(c *mailCase, s *farServer) {
		c.hosts = c.hosts[:1]
		s.replies["CONNECT"] = oneOf(c, "521 No mail", "556 No mail")
	}},
	{"a host's SIZE is too small, or it lacks SMTPUTF8", "delivered to mx2", func(c *mailCase, s *farServer) {
		s.extensions = []string{"SIZE 10"}
		if c.oneIn(2) {
			s.extensions = nil
			c.parameters = " SMTPUTF8"
			c.recipients = []string{"jürgen@" + c.domain}
		}
	}},
	{"too many recipients", "delivered to mx1", func(c *mailCase, s *farServer) {
		c.recipients = append(c.recipients, "r2@"+c.domain)
		s.maxRecipients = 1
		s.tooMany = oneOf(c, "452 4.5.3 Too many", "452 Too many", "552 Too many")
	}},
	{"commands end in a bare LF", outcomeRefused, func(c *mailCase, _ *farServer) { c.newline = "\n" }},
	{"a lone dot beside a bare CR, LF or NUL", outcomeRefused, func(c *mailCase, _ *farServer) {
		c.comeFromOutside()
		c.end = "\n.\nNOOP\r\n.\r\n"
	}},
	{"a client has only TLS 1.0 or 1.1", outcomeRefused, func(c *mailCase, _ *farServer) {
		c.comeFromOutside()
		c.tls = onlySuite(tls.VersionTLS10, tls.TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA)
	}},
	{"a user or device has only CBC or RSA key exchange", outcomeRefused, func(c *mailCase, _ *farServer) {
		c.tls = onlySuite(tls.VersionTLS12, tls.TLS_RSA_WITH_AES_128_CBC_SHA)
	}},
	{"DSN parameters from another server", outcomeRefused, func(c *mailCase, _ *farServer) {
		c.comeFromOutside()
		c.parameters = " RET=HDRS"
	}},
	{"a recipient without a domain", outcomeRefused, func(c *mailCase, _ *farServer) {
		c.comeFromOutside()
		c.rcpt = fmt.Sprintf("RCPT TO:<%%.%ds>", strings.Index(c.recipients[0], "@"))
	}},
	{"a user or device sends as somebody else", outcomeRefused, func(c *mailCase, _ *farServer) {
		c.sender = "root@localhost"
	}},
	{"a user's message has two different From, Subject or Date fields", outcomeRefused, func(c *mailCase, _ *farServer) {
		c.header += "Subject: Another\r\n"
	}},
	{"51 to 100 Received fields", "delivered to mx1", func(c *mailCase, _ *farServer) {
		c.header = strings.Repeat("Received: by a\r\n", 60) + c.header
	}},
}
