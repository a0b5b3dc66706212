package test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"trivet/internal/protocol/mailconn/conntest"
	"trivet/internal/testkit/need"
)

// newAccessNode starts a node with POP3 and ManageSieve, and returns the file of its authority.
func newAccessNode(t *testing.T, env ...string) (n peopleNode, trust string) {
	n.node = &node{t: t, data: t.TempDir(), listen: usualListeners(t), env: env,
		flags: []string{"--resolver", "off"}}
	for _, name := range []string{"pop3", "pop3s", "sieve"} {
		n.listen[name] = free(t)
	}
	n.command(password, "setup", "admin@"+domain, "--password-stdin", "--hostname", "mail."+domain,
		"--listen", n.listenFlag())
	n.start()
	t.Cleanup(n.stop)
	n.command(password, "account", "add", "ann@"+domain, "--password-stdin")
	return n, client{t, t.TempDir()}.write("trust.pem", string(n.plain("certificate", "show")))
}

// loginPOP3 logs in as ann and expects a response.
func loginPOP3(t *testing.T, address, password, response string) *conntest.Client {
	t.Helper()
	c := conntest.Dial(t, address)
	c.Expect("+OK…")
	c.Say("AUTH PLAIN "+conntest.Plain("ann@"+domain, password), response)
	return c
}

func appendAll(r *rawIMAP, messages ...string) {
	defer r.Close()
	for _, m := range messages {
		r.want(fmt.Sprintf("APPEND INBOX {%d+}\r\n%s", len(m), m), "APPENDUID")
	}
}

// pollers holds, for real clients, a function that appends new mail to the file "mail".
var pollers = map[string]func(c client, n *node, trust string, keep bool){
	"fetchmail": func(c client, n *node, trust string, keep bool) {
		c.write("fetchmailrc", fmt.Sprintf(`poll 127.0.0.1 protocol pop3 port %s uidl user "ann@%s"
			password %q sslproto tls1.2+ sslcertfile %q sslcommonname mail.%[2]s mda "cat >>mail"`,
			port(n.at("pop3")), domain, password, trust))
		c.run("fetchmail", "--pidfile", "pid", map[bool]string{true: "--keep", false: "--flush"}[keep])
	},
	"mpop": func(c client, n *node, trust string, keep bool) {
		c.write(".mpoprc", fmt.Sprintf("account default\nhost 127.0.0.1\nport %s\nuser ann@%s\n"+
			"password %s\ntls on\ntls_trust_file %s\ntls_host_override mail.%[2]s\n"+
			"delivery mda cat >>mail\n", port(n.at("pop3")), domain, password, trust))
		c.run("mpop", map[bool]string{true: "--keep=on", false: "--keep=off"}[keep])
	},
	"getmail": func(c client, n *node, _ string, keep bool) {
		c.write("getmailrc", fmt.Sprintf("[retriever]\ntype = SimplePOP3SSLRetriever\n"+
			"server = 127.0.0.1\nport = %s\nusername = ann@%s\npassword = %s\n"+
			"[destination]\ntype = MDA_external\npath = /bin/sh\narguments = ('-c', 'cat >>mail')\n"+
			"allow_root_commands = true\n[options]\nread_all = false\ndelete = %t\n",
			port(n.at("pop3s")), domain, password, !keep))
		c.run("getmail", "--getmaildir", c.home)
	},
}

// Each client downloads every message once and intact over three polls; the last one deletes.
func TestPOP3Clients(t *testing.T) {
	t.Parallel()
	n, trust := newAccessNode(t)
	for program, poll := range pollers {
		t.Run(program, func(t *testing.T) {
			c := newClient(t, program)
			const body = "\n.\n..\n.grüße\nthe end\n"
			for i, keep := range []bool{true, true, false} {
				appendAll(n.rawIMAP("ann"), strings.ReplaceAll("From: a@b.example\n"+body, "\n", "\r\n"))
				poll(c, n.node, trust, keep)
				got, err := os.ReadFile(filepath.Join(c.home, "mail"))
				if err != nil || strings.Count(string(got), body) != i+1 {
					t.Fatalf("after poll %d: %v\n%s", i+1, err, got)
				}
			}
			loginPOP3(t, n.at("pop3"), password, "+OK…").Say("STAT", "+OK 0 0")
		})
	}
	t.Run("curl", func(t *testing.T) {
		c := newClient(t, "curl")
		c.write(".curlrc", fmt.Sprintf("silent\nshow-error\nssl-reqd\nnoproxy *\ncacert %q\n"+
			"user \"ann@%s:%s\"\nconnect-to \"::127.0.0.1:\"\n", trust, domain, password))
		large := string(newMail(1, 600_000, "ann@"+domain).raw)
		for scheme, message := range map[string]string{"pop3": large, "pop3s": string(oddMessage("a", "b"))} {
			appendAll(n.rawIMAP("ann"), message)
			url := fmt.Sprintf("%s://mail.%s:%s/", scheme, domain, port(n.at(scheme)))
			if got := string(c.run("curl", url)); got != fmt.Sprintf("1 %d\r\n", len(message)) {
				t.Errorf("%s lists %q", scheme, got)
			}
			if got := string(c.run("curl", url+"1")); got != message {
				t.Errorf("%s gives %d bytes for %d: %.300q", scheme, len(got), len(message), got)
			}
			c.run("curl", "--head", "--request", "DELE", url+"1")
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
	n, _ := newAccessNode(t)
	address := free(t)
	imap, _ := runDovecot(t, "protocols = imap pop3", "service pop3-login {", "chroot =",
		"inet_listener pop3 {", "port = "+port(address), "}", "}")
	theirIMAP := func() *rawIMAP {
		r := dialRaw(t, imap)
		r.want("LOGIN ann@"+domain+" bench", "OK")
		return r
	}
	messages := []string{"A: b\r\n\r\nno line end", string(oddMessage("a", "b")), "A: b\n\n.\nbare\n",
		"A: only a header\r\n", "A: b\r\n\r\n", "\r\nno header\r\n", "A: b\r\n\r\nbare\r.CR\r\n",
		string(newMail(1, 300_000, "b").raw)}
	appendAll(n.rawIMAP("ann"), messages...)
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
		here, there := loginPOP3(t, n.at("pop3"), password, "+OK…"), loginPOP3(t, address, "bench", "+OK…")
		for command := range strings.SplitSeq(commands, ",") {
			if ours, theirs := pop3Response(here, command), pop3Response(there, command); !slices.Equal(ours, theirs) {
				t.Errorf("%s: %.80q, Dovecot: %.80q", command, ours, theirs)
			}
		}
	}
	for _, r := range []*rawIMAP{n.rawIMAP("ann"), theirIMAP()} {
		r.want("EXAMINE INBOX", "6 EXISTS")
		r.want("UID SEARCH SEEN", "* SEARCH 3\r\n")
		r.Close()
	}
}

func TestPOP3AndManageSieveAcrossFailover(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, clusterOptions{more: []string{"pop3", "sieve"}}, "ann")
	leader := c.leader()
	rest := slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return n == leader })
	const message = "A: b\r\n\r\nc\r\n"
	appendAll(leader.rawIMAP("ann"), message, message, message)
	lost := loginPOP3(t, leader.at("pop3"), password, "+OK…")
	lost.Say("UIDL", "+OK…")
	ids := lost.Until(".")
	lost.Say("DELE 1", "+OK…")
	surviving := loginPOP3(t, rest[0].at("pop3"), password, "+OK…")
	surviving.Say("UIDL\r\nDELE 3", "+OK…", ids[0], ids[1], ids[2], ".", "+OK…")
	editor := loginSieve(t, rest[0], password, "OK …")
	loginSieve(t, leader, password, "OK …").Say(`PUTSCRIPT "a" "keep;"`, "OK …")

	leader.kill()
	awaitWrites(rest)
	surviving.Say("QUIT", "+OK…")
	appendAll(rest[0].rawIMAP("ann"), message)
	last := loginPOP3(t, rest[1].at("pop3"), password, "+OK…")
	last.Say("UIDL", "+OK…", ids[0], ids[1], "3 00000004…", ".")
	editor.Say(`SETACTIVE "a"`, "OK …")
	loginSieve(t, rest[1], password, "OK …").Say("LISTSCRIPTS", `"a" ACTIVE`, "OK …")

	rest[0].kill()
	loginPOP3(t, rest[1].at("pop3"), "changed elsewhere", "-ERR [SYS/TEMP]…")
	last.Say("DELE 1\r\nQUIT", "+OK…", "-ERR [SYS/TEMP]…")
}

// awaitWrites waits until a write succeeds at each node.
func awaitWrites(nodes []*node) {
	for _, n := range nodes {
		n.wait("accepting writes", func() bool {
			_, err := n.try("", "sieve", "deactivate", "admin@"+domain)
			return err == nil
		})
	}
}
