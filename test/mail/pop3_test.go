package mail

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"trivet/internal/protocol/mailconn/conntest"
	"trivet/internal/testkit/freeport"
	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// loginPOP3 logs in as ann and expects a response.
func loginPOP3(t *testing.T, address, password, response string) *conntest.Client {
	t.Helper()
	c := conntest.Dial(t, address)
	c.Expect("+OK…")
	c.Say("AUTH PLAIN "+conntest.Plain("ann@"+domain, password), response)
	return c
}

func appendAll(r *harness.RawIMAP, messages ...string) {
	defer r.Close()
	for _, m := range messages {
		r.Want(fmt.Sprintf("APPEND INBOX {%d+}\r\n%s", len(m), m), "APPENDUID")
	}
}

// pollers holds, for real clients, a function that appends new mail to the file "mail".
var pollers = map[string]func(c harness.Client, n *harness.Node, trust string, keep bool){
	"fetchmail": func(c harness.Client, n *harness.Node, trust string, keep bool) {
		c.Write("fetchmailrc", fmt.Sprintf(`poll 127.0.0.1 protocol pop3 port %s uidl user "ann@%s"
			password %q sslproto tls1.2+ sslcertfile %q sslcommonname mail.%[2]s mda "cat >>mail"`,
			harness.Port(n.At("pop3")), domain, password, trust))
		c.Run("fetchmail", "--pidfile", "pid", map[bool]string{true: "--keep", false: "--flush"}[keep])
	},
	"mpop": func(c harness.Client, n *harness.Node, trust string, keep bool) {
		c.Write(".mpoprc", fmt.Sprintf("account default\nhost 127.0.0.1\nport %s\nuser ann@%s\n"+
			"password %s\ntls on\ntls_trust_file %s\ntls_host_override mail.%[2]s\n"+
			"delivery mda cat >>mail\n", harness.Port(n.At("pop3")), domain, password, trust))
		c.Run("mpop", map[bool]string{true: "--keep=on", false: "--keep=off"}[keep])
	},
	"getmail": func(c harness.Client, n *harness.Node, _ string, keep bool) {
		c.Write("getmailrc", fmt.Sprintf("[retriever]\ntype = SimplePOP3SSLRetriever\n"+
			"server = 127.0.0.1\nport = %s\nusername = ann@%s\npassword = %s\n"+
			"%s\n[options]\nread_all = false\ndelete = %t\n",
			harness.Port(n.At("pop3s")), domain, password, getmailDestination("mail"), !keep))
		c.Run("getmail", "--getmaildir", c.Home)
	},
}

// Each client downloads every message once and intact over three polls; the last one deletes.
func TestPOP3Clients(t *testing.T) {
	t.Parallel()
	n, trust := harness.NewAccessNode(t)
	for program, poll := range pollers {
		t.Run(program, func(t *testing.T) {
			c := harness.NewClient(t, program)
			const body = "\n.\n..\n.grüße\nthe end\n"
			for i, keep := range []bool{true, true, false} {
				appendAll(n.RawIMAP("ann"), strings.ReplaceAll("From: a@b.example\n"+body, "\n", "\r\n"))
				poll(c, n.Node, trust, keep)
				got, err := os.ReadFile(filepath.Join(c.Home, "mail"))
				if err != nil || strings.Count(string(got), body) != i+1 {
					t.Fatalf("after poll %d: %v\n%s", i+1, err, got)
				}
			}
			loginPOP3(t, n.At("pop3"), password, "+OK…").Say("STAT", "+OK 0 0")
		})
	}
	t.Run("curl", func(t *testing.T) {
		c := harness.NewClient(t, "curl")
		c.Write(".curlrc", fmt.Sprintf("silent\nshow-error\nssl-reqd\nnoproxy *\ncacert %q\n"+
			"user \"ann@%s:%s\"\nconnect-to \"::127.0.0.1:\"\n", trust, domain, password))
		large := string(harness.NewMail(1, 600_000, "ann@"+domain).Raw)
		for scheme, message := range map[string]string{"pop3": large, "pop3s": string(oddMessage("a", "b"))} {
			appendAll(n.RawIMAP("ann"), message)
			url := fmt.Sprintf("%s://mail.%s:%s/", scheme, domain, harness.Port(n.At(scheme)))
			if got := string(c.Run("curl", url)); got != fmt.Sprintf("1 %d\r\n", len(message)) {
				t.Errorf("%s lists %q", scheme, got)
			}
			if got := string(c.Run("curl", url+"1")); got != message {
				t.Errorf("%s gives %d bytes for %d: %.300q", scheme, len(got), len(message), got)
			}
			c.Run("curl", "--head", "--request", "DELE", url+"1")
		}
	})
}

// pop3Response returns the response to a command, without the texts that servers may choose.
func pop3Response(c *conntest.Client, command string) []string {
	c.Say(command)
	line := c.Line()
	status, _, _ := strings.Cut(line, " ")
	switch name, args, _ := strings.Cut(strings.ToUpper(command), " "); {
	case status != "+OK":
	case name == "STAT", name == "LIST" && args != "":
		return []string{line}
	case name == "LIST", name == "RETR", name == "TOP":
		return c.Until(".")
	case name == "UIDL" && args == "":
		ids := c.Until(".")
		for i, id := range ids {
			ids[i] = id[:len(id)-8] // without UIDVALIDITY
		}
		return ids
	}
	return []string{status}
}

// Two sessions give the same transcripts as Dovecot's, and leave the same flags. The one difference
// is that Trivet's size includes the line end that both add to a message that lacks it.
func TestPOP3BesideDovecot(t *testing.T) {
	t.Parallel()
	need.Root(t)
	need.Program(t, "/usr/lib/dovecot/pop3")
	n, _ := harness.NewAccessNode(t)
	address := freeport.Addr(t)
	imap, _ := harness.RunDovecot(t, "protocols = imap pop3", "service pop3-login {", "chroot =",
		"inet_listener pop3 {", "port = "+harness.Port(address), "}", "}")
	theirIMAP := func() *harness.RawIMAP {
		r := harness.DialRaw(t, imap)
		r.Want("LOGIN ann@"+domain+" bench", "OK")
		return r
	}
	messages := []string{"A: b\r\n\r\nno line end", string(oddMessage("a", "b")), "A: b\n\n.\nbare\n",
		"A: only a header\r\n", "A: b\r\n\r\n", "\r\nno header\r\n", "A: b\r\n\r\nbare\r.CR\r\n",
		string(harness.NewMail(1, 300_000, "b").Raw)}
	appendAll(n.RawIMAP("ann"), messages...)
	appendAll(theirIMAP(), messages...)
	var first string
	for i := range messages {
		first += fmt.Sprintf("RETR %d,TOP %[1]d 0,TOP %[1]d 1,TOP %[1]d 5,", i+1)
	}
	for _, commands := range []string{
		first + "DELE 2,RSET,DELE 1,DELE 1,RETR 1,TOP 1 0,LIST 1,UIDL 1,stat,LIST,LIST 3,UIDL,UIDL 2," +
			"RETR 0,RETR 9,RETR,RETR x,RETR -1,TOP 2,TOP 2 -1,NOOP,USER a,STLS,WHAT,RETR 3,DELE 5,QUIT",
		"STAT,LIST,UIDL,TOP 1 1,QUIT",
	} {
		here, there := loginPOP3(t, n.At("pop3"), password, "+OK…"), loginPOP3(t, address, "bench", "+OK…")
		for command := range strings.SplitSeq(commands, ",") {
			if ours, theirs := pop3Response(here, command), pop3Response(there, command); !slices.Equal(ours, theirs) {
				t.Errorf("%s: %.80q, Dovecot: %.80q", command, ours, theirs)
			}
		}
	}
	for _, r := range []*harness.RawIMAP{n.RawIMAP("ann"), theirIMAP()} {
		r.Want("EXAMINE INBOX", "6 EXISTS")
		r.Want("UID SEARCH SEEN", "* SEARCH 3\r\n")
		r.Close()
	}
}

func TestPOP3AndManageSieveAcrossFailover(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3, harness.ClusterOptions{More: []string{"pop3", "sieve"}}, "ann")
	leader := c.Leader()
	rest := slices.DeleteFunc(slices.Clone(c.Nodes), func(n *harness.Node) bool { return n == leader })
	const message = "A: b\r\n\r\nc\r\n"
	appendAll(leader.RawIMAP("ann"), message, message, message)
	lost := loginPOP3(t, leader.At("pop3"), password, "+OK…")
	lost.Say("UIDL", "+OK…")
	ids := lost.Until(".")
	lost.Say("DELE 1", "+OK…")
	surviving := loginPOP3(t, rest[0].At("pop3"), password, "+OK…")
	surviving.Say("UIDL\r\nDELE 3", "+OK…", ids[0], ids[1], ids[2], ".", "+OK…")
	editor := loginSieve(t, rest[0], password, "OK …")
	loginSieve(t, leader, password, "OK …").Say(`PUTSCRIPT "a" "keep;"`, "OK …")

	leader.Kill()
	awaitWrites(rest)
	surviving.Say("QUIT", "+OK…")
	appendAll(rest[0].RawIMAP("ann"), message)
	last := loginPOP3(t, rest[1].At("pop3"), password, "+OK…")
	last.Say("UIDL", "+OK…", ids[0], ids[1], "3 00000004…", ".")
	editor.Say(`SETACTIVE "a"`, "OK …")
	loginSieve(t, rest[1], password, "OK …").Say("LISTSCRIPTS", `"a" ACTIVE`, "OK …")

	rest[0].Kill()
	loginPOP3(t, rest[1].At("pop3"), "changed elsewhere", "-ERR [SYS/TEMP]…")
	last.Say("DELE 1\r\nQUIT", "+OK…", "-ERR [SYS/TEMP]…")
}

// awaitWrites waits until a write succeeds at each node.
func awaitWrites(nodes []*harness.Node) {
	for _, n := range nodes {
		n.Wait("accepting writes", func() bool {
			_, err := n.Try("", "sieve", "deactivate", "admin@"+domain)
			return err == nil
		})
	}
}
