package test

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/jmaptest"
	"trivet/internal/testkit/await"
	"trivet/internal/testkit/need"
)

// jmapPeer is ann's account on a server, by JMAP and IMAP. {{A}} is its accountId argument.
type jmapPeer struct {
	*jmaptest.Client
	imap  *rawIMAP
	api   string
	index func() // brings the search index up to date
}

func trivetJMAPPeer(n *node) *jmapPeer {
	p := &jmapPeer{jmaptest.NewClient(n.t, "http://"+n.at("http"), "ann@"+domain, password),
		n.rawIMAP("ann"), jmap.APIPath, func() {}}
	n.t.Cleanup(func() { p.imap.Close() })
	p.Session().Want(`{"primaryAccounts":{"` + jmap.Mail + `":"{{ann}}"}}`)
	return p.open()
}

func (p *jmapPeer) open() *jmapPeer {
	p.Vars["A"] = p.Vars.Expand(`"accountId":"{{ann}}"`)
	for _, name := range []string{"INBOX", "Archive", "Drafts", "Junk", "Sent", "Trash"} {
		p.Vars[name] = objectIDIn("MAILBOXID", p.must("STATUS %s (MAILBOXID)", name))
	}
	return p
}

func objectIDIn(item, reply string) string {
	_, rest, _ := strings.Cut(reply, item+" (")
	id, _, _ := strings.Cut(rest, ")")
	return id
}

// must runs an IMAP command that has to succeed.
func (p *jmapPeer) must(format string, args ...any) string {
	p.T.Helper()
	reply := p.imap.command(format, args...)
	if !p.imap.succeeded(reply) {
		p.T.Fatalf("%s: %.300s", format, reply)
	}
	return string(reply)
}

// ask is like Calls, for either server. The reply's value lists the arguments of the responses.
func (p *jmapPeer) ask(calls ...string) jmaptest.Reply {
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

const (
	cyrusPrograms = "/usr/lib/cyrus/bin/"
	cyrusSettings = `configdirectory: DIR/conf
defaultpartition: default
partition-default: DIR/mail
sievedir: DIR/sieve
servername: localhost
admins: cyrus
allowplaintext: yes
sasl_pwcheck_method: auxprop
sasl_auxprop_plugin: sasldb
sasl_sasldb_path: DIR/sasldb
httpmodules: jmap
httpallowcompress: no
conversations: yes
conversations_counted_flags: \Draft \Flagged $HasAttachment tax
search_engine: xapian
defaultsearchtier: one
onesearchpartition-default: DIR/search
sendmail: DIR/sendmail
`
	// cyrusSendmail answers EHLO, without which Cyrus offers no submission. It sends nothing.
	cyrusSendmail = `#!/bin/sh
printf '220 sink\r\n'
while read -r line; do case $line in
 EHLO*) printf '250-sink\r\n250 DSN\r\n';;
 QUIT*) printf '221 bye\r\n'; exit;;
 *) printf '250 ok\r\n';;
esac; done
`
	cyrusServices = `START {
 recover cmd="ctl_cyrusdb -r -C DIR/imapd.conf"
}
SERVICES {
 imap cmd="imapd -C DIR/imapd.conf" listen="%s" proto=tcp4
 http cmd="httpd -C DIR/imapd.conf" listen="%s" proto=tcp4
}
`
)

// cyrusJMAPPeer starts Debian's Cyrus on loopback, with the mailboxes that Trivet gives an account.
func cyrusJMAPPeer(t *testing.T) *jmapPeer {
	for _, program := range []string{"httpd", "imapd"} {
		if _, err := os.Stat(cyrusPrograms + program); err != nil {
			need.Package(t, "Cyrus (.ci/run unpacks its imapd)", "cyrus-caldav sasl2-bin")
		}
	}
	need.Root(t)
	dir, err := os.MkdirTemp("", "cyrus-") // the user cyrus cannot enter t.TempDir
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	run := func(stdin, script string) {
		cmd := exec.Command("sh", "-ec", script)
		cmd.Dir, cmd.Stdin = dir, strings.NewReader(strings.ReplaceAll(stdin, "DIR", dir))
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", script, err, out)
		}
	}
	imap, http := free(t), free(t)
	run(cyrusSendmail, "cat >sendmail; chmod +x sendmail")
	run(cyrusSettings, "cat >imapd.conf")
	run(fmt.Sprintf(cyrusServices, imap, http), `cat >cyrus.conf
		mkdir -p conf/db conf/socket conf/proc mail sieve search
		for user in cyrus ann; do echo secret | /usr/sbin/saslpasswd2 -p -c -f "$PWD/sasldb" -u localhost $user; done
		chown -R cyrus:mail .`)
	master := exec.Command(cyrusPrograms+"master", "-C", dir+"/imapd.conf", "-M", dir+"/cyrus.conf", "-p", dir+"/pid")
	master.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // its shutdown must not reach other servers
	if err := master.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		master.Process.Signal(syscall.SIGTERM)
		master.Wait()
	})
	await.Success(t, "Cyrus listens", func() error {
		conn, err := dial(http, patience)
		if err == nil {
			conn.Close()
		}
		return err
	})
	p := &jmapPeer{jmaptest.NewClient(t, "http://"+http, "ann", "secret"), dialRaw(t, imap), "/jmap/",
		func() { run("", cyrusPrograms+`squatter -C "$PWD/imapd.conf" -i`) }}
	p.must("LOGIN cyrus secret")
	p.must("CREATE user/ann")
	p.imap.Close()
	p.imap, p.Vars["ann"] = dialRaw(t, imap), "ann"
	t.Cleanup(func() { p.imap.Close() })
	p.must("LOGIN ann secret")
	p.must("SUBSCRIBE INBOX")
	for _, name := range []string{"Archive", "Drafts", "Junk", "Sent", "Trash"} {
		p.must(`CREATE %s (USE (\%[1]s))`, name)
		p.must("SUBSCRIBE %s", name)
	}
	return p.open()
}

// TestJMAPBesideCyrus plays testdata/jmap/*.txt on both servers and compares the answers. The lines:
//
//	mail NAME MAILBOX LINE|LINE   appends a message; {{NAME}} and {{tNAME}} are its ids in IMAP
//	imap COMMAND
//	> Foo/get {...}               a call
//	< PATTERN                     matches both answers, to give names to ids and states
//	! PATHS REASON                explains the call's differences at the paths that match an expression
func TestJMAPBesideCyrus(t *testing.T) {
	need.FullRun(t)
	t.Parallel()
	files, _ := filepath.Glob("testdata/jmap/*.txt")
	if files == nil {
		t.Fatal("there are no requests")
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			cyrus, trivet := cyrusJMAPPeer(t), trivetJMAPPeer(newNode(t, "ann"))
			for _, step := range strings.Split(strings.ReplaceAll(string(text), "\n>", "\n\n>"), "\n\n") {
				compareJMAP(t, step, trivet.play(step), cyrus.play(step))
			}
		})
	}
}

// play runs lines with at most one call, and returns the values of its answer by path.
func (p *jmapPeer) play(step string) map[string]string {
	var reply jmaptest.Reply
	for i, line := range strings.Split(step, "\n") {
		switch word, rest, _ := strings.Cut(line, " "); word {
		case "mail":
			words := strings.SplitN(rest, " ", 3)
			raw := strings.ReplaceAll("Message-ID: <"+words[0]+"@x>|"+words[2]+"|", "|", "\r\n")
			p.must("APPEND %s \"22-Nov-2026 %d:00:00 +0000\" {%d+}\r\n%s", words[1], 13+i, len(raw), raw)
			p.must("SELECT %s", words[1])
			ids := p.must("FETCH * (EMAILID THREADID)")
			p.Vars[words[0]], p.Vars["t"+words[0]] = objectIDIn("EMAILID", ids), objectIDIn("THREADID", ids)
			p.index()
		case "imap":
			p.must("%s", rest)
		case ">":
			reply = p.ask(rest)
			reply.Value = reply.Value.([]any)[0]
		case "<":
			reply.Want(rest)
		}
	}
	names, values := map[string]string{}, map[string]string{}
	for _, name := range slices.Backward(jmap.SortedKeys(p.Vars)) {
		if len(p.Vars[name]) > 2 { // Cyrus's states look like part ids
			names[p.Vars[name]] = name
		}
	}
	flattenJMAP("", reply.Value, names, values)
	return values
}

var (
	jmapOpaque    = regexp.MustCompile(`([sS]tate|/blobId|/description)$`)
	jmapUnordered = regexp.MustCompile(`^/(list|created|updated|destroyed|removed)$`)
)

// flattenJMAP stores the leaves of a value by path, with names in place of ids. It leaves out opaque
// strings and null, and does not tell an empty list or object from none.
func flattenJMAP(path string, value any, names, into map[string]string) {
	switch v := value.(type) {
	case jmap.Record:
		for key, member := range v {
			if path == "/updated" && member == nil {
				member = true
			}
			flattenJMAP(path+"/"+cmp.Or(names[key], key), member, names, into)
		}
	case []any:
		for i, item := range v {
			key, id := fmt.Sprint(i), item
			if record, ok := item.(jmap.Record); ok {
				id = cmp.Or(record["id"], record["emailId"])
			}
			if jmapUnordered.MatchString(path) {
				key = cmp.Or(names[fmt.Sprint(id)], key)
			}
			flattenJMAP(path+"/"+key, item, names, into)
		}
	case string:
		if !jmapOpaque.MatchString(path) {
			into[path] = cmp.Or(names[v], fmt.Sprintf("%q", v))
		}
	case bool, float64:
		into[path] = fmt.Sprint(v)
	}
}

// cyrusHabits matches what differs in many answers: Cyrus repeats the arguments of a query, lists
// invalid ones in an error, and cannot calculate changes for most mutable filters.
var cyrusHabits = regexp.MustCompile(`^/(filter|sort|collapseThreads|arguments|canCalculateChanges)`)

func compareJMAP(t *testing.T, step string, trivet, cyrus map[string]string) {
	paths := slices.Concat(jmap.SortedKeys(trivet), jmap.SortedKeys(cyrus))
	paths = slices.DeleteFunc(paths, cyrusHabits.MatchString)
	slices.Sort(paths)
	paths = slices.DeleteFunc(slices.Compact(paths), func(path string) bool { return trivet[path] == cyrus[path] })
	var problems []string
	for _, explained := range regexp.MustCompile(`(?m)^! (\S+) \S`).FindAllStringSubmatch(step, -1) {
		before := len(paths)
		if paths = slices.DeleteFunc(paths, regexp.MustCompile(explained[1]).MatchString); len(paths) == before {
			problems = append(problems, "no difference at "+explained[1])
		}
	}
	for _, path := range paths {
		problems = append(problems, fmt.Sprintf("%s: Trivet %s, Cyrus %s", path, trivet[path], cyrus[path]))
	}
	if problems != nil {
		t.Errorf("%.150s\n%s", step, strings.Join(problems, "\n"))
	}
}
