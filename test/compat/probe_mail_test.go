package compat

import (
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"net/textproto"
	"regexp"
	"strconv"
	"strings"

	"trivet/test/internal/harness"
)

// logIn tries the user's password at each service named. PostgreSQL's protocol uses SCRAM.
func (p *probe) logIn(services string) (facts []string) {
	for service := range strings.FieldsSeq(services) {
		in := false
		switch service {
		case "imap":
			in = p.node.IMAPOpens(p.user, p.password)
		case "submission":
			c, err := harness.DialSMTP(p.node.At(service))
			p.must(err)
			in = c.Authenticate(p.user, p.password) == nil
			c.Close()
		case "sql":
			conn, err := p.connectPostgres("mail")
			in = err == nil && conn.Close(p.t.Context()) == nil
		}
		facts = append(facts, fmt.Sprint(service, ": ", in))
	}
	return facts
}

// openIMAP logs in as the user, if there is one.
func (p *probe) openIMAP() *harness.RawIMAP {
	conn, err := harness.Dial(p.node.At("imap"), patience)
	p.must(err)
	r := harness.NewRawIMAP(p.t, conn)
	if p.user != "" {
		r.Must(fmt.Sprintf(`LOGIN "%s" "%s"`, p.user, p.password))
	}
	return r
}

var literalStart = regexp.MustCompile(`\{(\d+)\}\r\n`)

// responses returns the untagged responses to a command, with a digest in place of each literal.
func responses(r *harness.RawIMAP, command string) []string {
	text, rest := "", string(r.Command("%s", command))
	for {
		at := literalStart.FindStringSubmatchIndex(rest)
		if at == nil {
			lines := strings.Split(strings.TrimSpace(text+rest), "\r\n")
			return lines[:len(lines)-1]
		}
		size, _ := strconv.Atoi(rest[at[2]:at[3]])
		sum := sha256.Sum256([]byte(rest[at[1]:][:size]))
		text, rest = fmt.Sprintf("%s%s<%x>", text, rest[:at[0]], sum[:8]), rest[at[1]+size:]
	}
}

func (p *probe) imap(command string) []string {
	r := p.openIMAP()
	defer r.Close()
	return responses(r, command)
}

// announcedLimit is a number in a capability: limits may grow.
var announcedLimit = regexp.MustCompile(`([= ])\d+$`)

func (p *probe) capabilities(string) (facts []string) {
	for _, word := range strings.Fields(p.imap("CAPABILITY")[0])[2:] {
		facts = append(facts, announcedLimit.ReplaceAllString(word, "${1}N"))
	}
	return facts
}

// eachMailbox collects facts about all of the user's mailboxes, each behind its mailbox's name.
func (p *probe) eachMailbox(describe func(r *harness.RawIMAP, name string) []string) (facts []string) {
	r := p.openIMAP()
	defer r.Close()
	r.Must("ENABLE QRESYNC")
	for _, listed := range responses(r, `LIST "" "*"`) {
		_, name, _ := strings.Cut(listed, `) "/" `)
		r.Command("EXAMINE %s", name)
		for _, fact := range describe(r, name) {
			facts = append(facts, name+": "+strings.TrimPrefix(fact, "* "))
		}
	}
	return facts
}

func (p *probe) mailboxes(string) []string {
	return p.eachMailbox(func(r *harness.RawIMAP, name string) (facts []string) {
		for _, command := range []string{
			"UID FETCH 1:* (FLAGS INTERNALDATE RFC822.SIZE EMAILID SAVEDATE BODY.PEEK[])",
			"STATUS " + name + " (MESSAGES UIDVALIDITY)",
			"GETACL " + name,
			"GETMETADATA (DEPTH infinity) " + name + " (/private /shared)",
		} {
			for _, response := range responses(r, command) {
				facts = append(facts, harness.RecentFlag.ReplaceAllString(response, ""))
			}
		}
		return facts
	})
}

// counters are what a client synchronises by. A restore moves them on.
func (p *probe) counters(string) []string {
	return p.eachMailbox(func(r *harness.RawIMAP, name string) []string {
		return append(responses(r, "STATUS "+name+" (UIDNEXT HIGHESTMODSEQ)"),
			responses(r, "UID FETCH 1:* (MODSEQ) (CHANGEDSINCE 1 VANISHED)")...)
	})
}

// ehlo lists the extensions of "LISTENER", or of "LISTENER starttls".
func (p *probe) ehlo(line string) (facts []string) {
	listener, upgrade := strings.CutSuffix(line, " starttls")
	anyCertificate := &tls.Config{InsecureSkipVerify: true}
	conn, err := harness.Dial(p.node.At(listener), patience)
	p.must(err)
	if listener == "submissions" {
		conn = tls.Client(conn, anyCertificate)
	}
	c, err := harness.GreetSMTP(conn)
	p.must(err)
	defer c.Close()
	if upgrade {
		p.must(c.Cmd(220, "STARTTLS"))
		c.Text = textproto.NewConn(tls.Client(conn, anyCertificate))
	}
	p.must(c.Text.PrintfLine("EHLO client.example"))
	_, text, err := c.Text.ReadResponse(250)
	p.must(err)
	for _, extension := range strings.Split(text, "\n")[1:] {
		words := strings.Fields(announcedLimit.ReplaceAllString(extension, "${1}N"))
		facts = append(facts, words[0])
		for _, parameter := range words[1:] {
			facts = append(facts, words[0]+" "+parameter)
		}
	}
	return facts
}

// send posts a message: "LISTENER FROM TO...".
func (p *probe) send(line string) []string {
	words := strings.Fields(line)
	listener, from, to := words[0], words[1], words[2:]
	c, err := harness.DialSMTP(p.node.At(listener))
	p.must(err)
	defer c.Close()
	if listener == "submission" {
		p.must(c.Authenticate(p.user, p.password))
	}
	_, err = c.Post(from, harness.PlainMessage(from, to[0], "report"), [2]string{}, to...)
	p.must(err)
	return nil
}
