package harness

import (
	"fmt"
	"strings"
	"time"

	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/jmaptest"
)

const (
	JMAPInboxQuery = `{{A}},"filter":{"inMailbox":"{{INBOX}}"},"collapseThreads":true,"calculateTotal":true,
		"sort":[{"property":"receivedAt","isAscending":false}]`
	JMAPListProperties = `"properties":["threadId","mailboxIds","keywords","hasAttachment","from","subject",
		"receivedAt","size","preview"]`
)

// Fill appends numbered messages to the inbox, in threads of three.
func (p *JMAPPeer) Fill(first, end int) {
	var command strings.Builder
	for i := first; i < end; i++ {
		date := time.Unix(1_700_000_000+60*int64(i), 0).UTC()
		raw := fmt.Sprintf("From: Sender %d <s%[1]d@example.net>\r\nTo: ann@example.org\r\nSubject: Topic %d\r\n"+
			"References: <t%[2]d@x>\r\nMessage-ID: <%d@x>\r\nDate: %s\r\n\r\n%s", i%97, i/3, i,
			date.Format(time.RFC1123Z), strings.Repeat("A line of text in the body of a message.\r\n", 25))
		fmt.Fprintf(&command, " %q {%d+}\r\n%s", date.Format("02-Jan-2006 15:04:05 -0700"), len(raw), raw)
	}
	p.Must("APPEND INBOX%s", command.String())
}

// JMAPPeer is ann's account on a server, by JMAP and IMAP. {{A}} is its accountId argument.
type JMAPPeer struct {
	*jmaptest.Client
	IMAP  *RawIMAP
	api   string
	Index func() // brings the search index up to date
}

func TrivetJMAPPeer(n *Node) *JMAPPeer {
	p := &JMAPPeer{jmaptest.NewClient(n.T, "http://"+n.At("http"), "ann@"+Domain, Password),
		n.RawIMAP("ann"), jmap.APIPath, func() {}}
	n.T.Cleanup(func() { p.IMAP.Close() })
	p.Session().Want(`{"primaryAccounts":{"` + jmap.Mail + `":"{{ann}}"}}`)
	return p.Open()
}

func (p *JMAPPeer) Open() *JMAPPeer {
	p.Vars["A"] = p.Vars.Expand(`"accountId":"{{ann}}"`)
	for _, name := range []string{"INBOX", "Archive", "Drafts", "Junk", "Sent", "Trash"} {
		p.Vars[name] = ObjectIDIn("MAILBOXID", p.Must("STATUS %s (MAILBOXID)", name))
	}
	return p
}

func ObjectIDIn(item, reply string) string {
	_, rest, _ := strings.Cut(reply, item+" (")
	id, _, _ := strings.Cut(rest, ")")
	return id
}

// Must runs an IMAP command that has to succeed.
func (p *JMAPPeer) Must(format string, args ...any) string {
	p.T.Helper()
	reply := p.IMAP.Command(format, args...)
	if !p.IMAP.Succeeded(reply) {
		p.T.Fatalf("%s: %.300s", format, reply)
	}
	return string(reply)
}

// Ask is like Calls, for either server. The reply's value lists the arguments of the responses.
func (p *JMAPPeer) Ask(calls ...string) jmaptest.Reply {
	p.T.Helper()
	var list []string
	for i, call := range calls {
		name, arguments, _ := strings.Cut(call, " ")
		list = append(list, fmt.Sprintf(`[%q,%s,"%d"]`, name, p.Vars.Expand(arguments), i))
	}
	r := p.Do(200, "POST", p.api, fmt.Sprintf(`{"using":[%q,%q,%q],"methodCalls":[%s]}`,
		jmap.Core, jmap.Mail, jmap.Submission, strings.Join(list, ",")), "Content-Type: application/json")
	responses := r.Value.(jmap.Record)["methodResponses"].([]any)
	for i := range responses {
		responses[i] = responses[i].([]any)[1]
	}
	r.Value = responses
	return r
}
