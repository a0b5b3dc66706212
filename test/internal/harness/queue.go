package harness

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Trace is what `trivet trace` says of a message.
type Trace struct {
	Sender string
	Events []struct{ Kind, Address, Remote string }
}

func (n *Node) Trace(what string) (ways []Trace) {
	n.T.Helper()
	if err := json.Unmarshal(n.Command("", "trace", what), &ways); err != nil {
		n.T.Fatal(err)
	}
	return ways
}

func (w Trace) Steps() string {
	var all []string
	for _, e := range w.Events {
		all = append(all, e.Kind+" "+e.Address)
	}
	return strings.Join(all, "\n")
}

// Reported has others report of some days: of mail in the name of the domain (DMARC), and of TLS with it. It returns a report of each kind.
func (n *Node) Reported() (dmarc, tls string) {
	n.T.Helper()
	const days = 12
	send := func(id, kind, body string) {
		n.T.Helper()
		n.Hand("reports@elsewhere.example", "postmaster@"+Domain, fmt.Sprintf("From: reports@elsewhere.example\r\nTo: postmaster@%[1]s\r\nSubject: Report Domain: %[1]s Submitter: elsewhere.example Report-ID: <%[2]s>\r\n"+
			"Date: %[3]s\r\nMessage-ID: <%[2]s@elsewhere.example>\r\nMIME-Version: 1.0\r\nContent-Type: %[4]s\r\n\r\n%[5]s\r\n", Domain, id, time.Now().Format(time.RFC1123Z), kind, body))
	}
	for day := range days {
		begin := time.Now().UTC().Truncate(24*time.Hour).AddDate(0, 0, day-days)
		row := func(ip string, count int, disposition, dkim, spf string) string {
			return fmt.Sprintf("<record><row><source_ip>%s</source_ip><count>%d</count><policy_evaluated><disposition>%s</disposition><dkim>%s</dkim><spf>%s</spf></policy_evaluated></row>"+
				"<identifiers><header_from>%s</header_from></identifiers><auth_results><spf><domain>%[6]s</domain><result>%[5]s</result></spf></auth_results></record>",
				ip, count, disposition, dkim, spf, Domain)
		}
		send(fmt.Sprintf("d%d", day), "application/xml", fmt.Sprintf("<?xml version=\"1.0\"?><feedback><report_metadata><org_name>Elsewhere</org_name><email>reports@elsewhere.example</email>"+
			"<report_id>d%d</report_id><date_range><begin>%d</begin><end>%d</end></date_range></report_metadata><policy_published><domain>%s</domain><p>quarantine</p></policy_published>%s</feedback>",
			day, begin.Unix(), begin.Unix()+86399, Domain, row("192.0.2.2", 40+day*7, "none", "pass", "pass")+row("198.51.100.7", 3, "none", "pass", "fail")+row("203.0.113.99", 9-day/2, "quarantine", "fail", "fail")))
		send(fmt.Sprintf("t%d", day), "application/tlsrpt+json", fmt.Sprintf(`{"organization-name":"Elsewhere","date-range":{"start-datetime":%q,"end-datetime":%q},"report-id":"t%d","policies":[`+
			`{"policy":{"policy-type":"sts","policy-domain":%q},"summary":{"total-successful-session-count":%d,"total-failure-session-count":2},`+
			`"failure-details":[{"result-type":"certificate-expired","sending-mta-ip":"198.51.100.7","receiving-mx-hostname":"mail.%[4]s","failed-session-count":2}]}]}`,
			begin.Format(time.RFC3339), begin.Add(24*time.Hour-time.Second).Format(time.RFC3339), day, Domain, 30+day*5))
	}
	last := func(kind string) (id string) {
		n.Wait("keeping the reports", func() bool {
			var list []struct{ ID json.Number }
			if err := json.Unmarshal(n.Command("", "report", kind, "list"), &list); err != nil {
				n.T.Fatal(err)
			}
			if len(list) > 0 {
				id = strings.Trim(list[0].ID.String(), `"`)
			}
			return len(list) == days
		})
		rest := n.Command("", "report", kind, "list", "--search", "elsewhere", "--offset", "3",
			"--limit", "2")
		if strings.Count(string(rest), "Elsewhere") != 2 {
			n.T.Errorf("a page beyond the first --limit reports: %s", rest)
		}
		return id
	}
	return last("dmarc"), last("tls")
}

const SendsInVain = "fay"

// Submit sends a message as a user does, and returns the reply or the error. What is
// in params goes behind the address of MAIL and of each RCPT.
func (n *Node) Submit(from string, raw []byte, params [2]string, to ...string) (string, error) {
	c, err := n.Login(from)
	if err != nil {
		return "", err
	}
	defer c.Close()
	return c.Post(from, raw, params, to...)
}

// Login opens a session of submission.
func (n *Node) Login(user string) (*SMTPClient, error) {
	c, err := DialSMTP(n.At("submission"))
	if err != nil {
		return nil, err
	}
	if err := c.Authenticate(user, Password); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

func (c *SMTPClient) Authenticate(user, password string) error {
	plain := base64.StdEncoding.EncodeToString([]byte("\x00" + user + "\x00" + password))
	return c.Cmd(235, "AUTH PLAIN %s", plain)
}

func (c *SMTPClient) Post(from string, raw []byte, params [2]string, to ...string) (string, error) {
	if err := c.Cmd(250, "MAIL FROM:<%s>%s", from, params[0]); err != nil {
		return "", err
	}
	for _, r := range to {
		if err := c.Cmd(250, "RCPT TO:<%s>%s", r, params[1]); err != nil {
			return "", err
		}
	}
	if err := c.Cmd(354, "DATA"); err != nil {
		return "", err
	}
	w := c.Text.DotWriter()
	if _, err := w.Write(raw); err != nil {
		return "", err
	}
	if err := w.Close(); err != nil {
		return "", err
	}
	c.Conn.SetDeadline(time.Now().Add(c.limit))
	_, text, err := c.Text.ReadResponse(250)
	return text, err
}

// PlainMessage is a small message with a token in its subject and text.
func PlainMessage(from, to, token string) []byte {
	return fmt.Appendf(nil, "From: <%s>\r\nTo: <%s>\r\nSubject: %s\r\nDate: Sun, 22 Nov 2026 12:00:00 +0000\r\nMessage-ID: <%s@%s>\r\n\r\n"+
		".a line that begins with a dot\r\n%s\r\n", from, to, token, token, strings.SplitN(from, "@", 2)[1], token)
}

// InboxOf returns the messages in the INBOX of an account of any domain.
func (n *Node) InboxOf(account string) []string {
	n.T.Helper()
	conn, err := Dial(n.At("imap"), Patience)
	if err != nil {
		n.T.Fatal(err)
	}
	defer conn.Close()
	r := NewRawIMAP(n.T, conn)
	r.Command(`LOGIN "%s" "%s"`, account, Password)
	r.Command("SELECT INBOX")
	var all []string
	for i := 1; ; i++ {
		reply := r.Command("FETCH %d BODY.PEEK[]", i)
		literal := bytes.Index(reply, []byte("}\r\n"))
		if !r.Succeeded(reply) || literal < 0 {
			return all
		}
		size, err := strconv.Atoi(string(reply[bytes.LastIndexByte(reply[:literal], '{')+1 : literal]))
		if err != nil {
			n.T.Fatal(err)
		}
		all = append(all, string(reply[literal+3:literal+3+size]))
	}
}

// Arrives waits until a message with all of some texts is in an INBOX, and returns it.
func (n *Node) Arrives(account string, texts ...string) string {
	n.T.Helper()
	var found string
	n.Wait("reached by "+strings.Join(texts, ", "), func() bool {
		for _, m := range n.InboxOf(account) {
			if !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(m, text) }) {
				found = m
				return true
			}
		}
		return false
	})
	return found
}

// QueueList is what `trivet queue list --json` prints, as far as tests look at it.
type QueueList struct {
	Totals struct {
		Due            int `json:"due"`
		Leased         int `json:"leased"`
		Reports        int `json:"reports"`
		MaybeDuplicate int `json:"maybe_duplicate"`
	} `json:"totals"`
	Recipients []struct {
		ID             int64  `json:"id"`
		Address        string `json:"address"`
		State          string `json:"state"`
		Attempts       int    `json:"attempts"`
		Node           string `json:"node"`
		MaybeDuplicate bool   `json:"maybe_duplicate"`
	} `json:"recipients"`
	Next int64 `json:"next"`
}

func (n *Node) Queue(args ...string) QueueList {
	n.T.Helper()
	var l QueueList
	if err := json.Unmarshal(n.Command("", append([]string{"queue", "list"}, args...)...), &l); err != nil {
		n.T.Fatal(err)
	}
	return l
}

// Long is Command for a command that may take its time.
func (n *Node) Long(args ...string) {
	n.T.Helper()
	out, err := exec.Command(n.Program(), append(args, "--data", n.Data, "--json")...).CombinedOutput()
	if err != nil {
		n.T.Fatalf("trivet %s: %v\n%s\n%s", strings.Join(args, " "), err, out, n.Tail())
	}
}

// Drained waits until nothing is left to send.
func (n *Node) Drained() {
	n.T.Helper()
	n.Wait("done with its queue", func() bool {
		t := n.Queue("--limit", "1").Totals
		return t.Due+t.Leased+t.Reports == 0
	})
}
