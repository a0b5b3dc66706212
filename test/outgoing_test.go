package test

import (
	"encoding/json"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"trivet/internal/testkit/need"
)

// TestAdministratorsDay: addresses as they are copied, a domain that comes and goes, where a message went, and a smarthost.
func TestAdministratorsDay(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	far := w.sink("far.example")
	n := w.appliance("here.example", "ann", "bob")
	n.writeInWebmail("ann@here.example", "eve@far.example", "from the webmail")

	n.step("addresses", func(t *testing.T) { copiedAddresses(t, n) })
	n.step("switches", func(t *testing.T) {
		if _, err := n.try("", "serve", "--monitor", "off", "--data", t.TempDir()); err == nil ||
			strings.Contains(err.Error(), "unexpected argument") {
			t.Errorf("serve --monitor off: %v", err)
		}
		n.command("", "route", "set", "--sender", "off", "inside.example", free(t), "--tls",
			"none")
		n.command("", "--json", "on", "route", "remove", "--sender", "off", "inside.example")
	})
	n.step("domain", func(t *testing.T) {
		n.command("", "domain", "add", "guest.example")
		n.command("", "domain", "remove", "guest.example")
		n.command("", "domain", "add", "guest.example")
		n.command("", "alias", "add", "info@guest.example", "ann@here.example")
		if _, err := n.try("", "domain", "remove", "guest.example"); err == nil {
			t.Error("an alias that somebody made went with its domain")
		}
	})
	n.step("lists", func(t *testing.T) {
		for _, command := range []string{"trace nobody@far.example", "trace none", "ban list",
			"forward list", "group list", "route list", "certificate list", "spam kept list"} {
			if out := n.command("", strings.Fields(command)...); strings.Contains(string(out),
				"null") {
				t.Errorf("%s: %s", command, out)
			}
		}
	})
	n.step("trace", func(t *testing.T) { tracedForward(t, n, far) })
	n.step("smarthost", func(t *testing.T) { smarthostIsKnown(t, w, n) })
}

// step is a part of a test, for which the node answers meanwhile.
func (n *node) step(name string, do func(t *testing.T)) {
	whole := n.t
	defer func() { n.t = whole }()
	whole.(*testing.T).Run(name, func(t *testing.T) {
		n.t = t
		do(t)
	})
}

// writeInWebmail sends a message as the page does.
func (n *node) writeInWebmail(from, to, subject string) {
	n.t.Helper()
	jar, err := cookiejar.New(nil)
	if err != nil {
		n.t.Fatal(err)
	}
	client := &http.Client{Jar: jar, Timeout: patience}
	for _, form := range []struct {
		path   string
		fields url.Values
	}{{"/login", url.Values{"address": {from}, "password": {password}}},
		{"/mail/compose", url.Values{"do": {"send"}, "to": {to}, "subject": {subject},
			"text": {"hello"}}}} {
		response, err := client.PostForm("http://"+n.at("http")+form.path, form.fields)
		if err != nil {
			n.t.Fatal(err)
		}
		response.Body.Close()
		if response.StatusCode != http.StatusOK {
			n.t.Fatalf("%s: %s", form.path, response.Status)
		}
	}
}

func copiedAddresses(t *testing.T, n *node) {
	const two = "carl,dora@here.example"
	for _, command := range [][]string{
		{"account", "add", two, "--password-stdin"}, {"alias", "add", two,
			"ann@here.example"}, {"alias", "add", "sales@here.example", "eve@far.example,"},
		{"group", "add", "all@here.example", "ann @here.example", "--owner",
			"ann@here.example"}, {"forward", "add", "ann@here.example", "eve,x@far.example"},
	} {
		if out, err := n.try(password, command...); err == nil {
			t.Errorf("%q is taken: %s", command, out)
		}
	}
	n.command(password, "account", "add", "mailto:carl@here.example ", "--password-stdin")
	if _, err := n.submit("carl@here.example",
		letter("carl@here.example", "ann@here.example",
			"carl-1"), [2]string{}, "ann@here.example"); err != nil {
		t.Errorf("whoever was copied as a link cannot send: %v", err)
	}
	n.command("", "alias", "add", "sales@here.example", "ann@here.example")
	if _, err := n.try("[alias]\n'sales@here.example' = ['ann,bob@here.example']\n", "settings",
		"apply", "-"); err == nil {
		t.Error("settings with two addresses in one are taken")
	}
	if out := n.command("", "alias", "list"); !strings.Contains(string(out), "sales@here.example") {
		t.Errorf("what was refused took the alias away: %s", out)
	}
}

// way is what `trivet trace` says of a message.
type way struct {
	Sender string
	Events []struct{ Kind, Address, Remote string }
}

func (n *node) trace(what string) (ways []way) {
	n.t.Helper()
	if err := json.Unmarshal(n.command("", "trace", what), &ways); err != nil {
		n.t.Fatal(err)
	}
	return ways
}

func (w way) steps() string {
	var all []string
	for _, e := range w.Events {
		all = append(all, e.Kind+" "+e.Address)
	}
	return strings.Join(all, "\n")
}

func tracedForward(t *testing.T, n *node, far *sink) {
	n.command("", "forward", "add", "bob@here.example", "bob@far.example", "--keep")
	c, err := dialSMTP(n.at("smtp"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.close()
	if _, err := c.post("dan@far.example", letter("dan@far.example", "bob@here.example", "onward"),
		[2]string{}, "bob@here.example"); err != nil {
		t.Fatal(err)
	}
	n.wait("rid of what is forwarded", func() bool {
		return len(far.got()) > 0 &&
			len(n.trace("bob@here.example")) > 0
	})
	n.drained()
	for _, what := range []string{"bob@here.example", "dan@far.example", "bob@far.example"} {
		ways := n.trace(what)
		if len(ways) != 1 || ways[0].Sender != "dan@far.example" {
			t.Fatalf("trace %s: %+v", what, ways)
		}
		if steps := ways[0].steps(); steps != "received dan@far.example\ndelivered bob@here.example\nforwarded bob@here.example\nqueued bob@far.example\nsent bob@far.example" {
			t.Errorf("trace %s:\n%s", what, steps)
		}
	}
	n.wait("rid of what was written in the webmail",
		func() bool { return len(n.trace("eve@far.example")) > 0 })
	if e := n.trace("eve@far.example")[0].Events[0]; e.Remote != "" ||
		e.Address != "ann@here.example" {
		t.Errorf("what was written in the webmail comes from %+v", e)
	}
}

func smarthostIsKnown(t *testing.T, w *world, n *node) {
	w.sink("smart.example")
	n.command("", "route", "set", "*", "mx.smart.example:"+w.port, "--tls", "none")
	if records := string(n.command("", "domain", "dns", "here.example")); !strings.Contains(records,
		"v=spf1 mx a:mx.smart.example ~all") {
		t.Errorf("the records do not name the smarthost: %s", records)
	}
	finding := func(command []string, check string) (status string) {
		t.Helper()
		// it fails when something is wrong, as much is in this world
		out, _ := n.try("", command...)
		var findings []struct{ Check, Status string }
		if err := json.Unmarshal(out, &findings); err != nil {
			t.Fatalf("%s: %v", out, err)
		}
		for _, f := range findings {
			if f.Check == check {
				status += f.Status
			}
		}
		return status
	}
	check, policy := []string{"domain", "check", "here.example"}, "TXT here.example."
	if status := finding(check, policy); !strings.Contains(status, "fail") {
		t.Errorf("a policy without the smarthost is %s", status)
	}
	w.forget("here.example.")
	w.record(`here.example. 60 IN TXT "v=spf1 a:mx.smart.example -all"`)
	if status := finding(check, policy); status != "ok" {
		t.Errorf("a policy with the smarthost is %s", status)
	}
	if status := finding([]string{"doctor", "--no-blocklists", "--ntp", free(t)},
		"outbound port 25"); status != "ok" {
		t.Errorf("port 25 is %s", status)
	}
}

// TestWhoMaySend: devices without login, a secondary MX, and IPv6 without a reverse name.
func TestWhoMaySend(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	far := w.sink("far.example")
	n := w.appliance("here.example", "ann", "office")
	n.step("ipv6", func(t *testing.T) { namelessIPv6(t, w, n) })
	n.step("device", func(t *testing.T) { deviceSends(t, n, far) })
	n.step("secondary", func(t *testing.T) { secondaryMX(t, w, n, far) })
}

func namelessIPv6(t *testing.T, w *world, n *node) {
	six, err := net.Listen("tcp", "[::1]:"+w.port)
	need.Kernel(t, "IPv6", err)
	defer six.Close()
	overSix := &sink{world: w, ended: make(chan struct{})}
	defer close(overSix.ended)
	go func() {
		for {
			conn, err := six.Accept()
			if err != nil {
				return
			}
			go overSix.serve(conn)
		}
	}()
	overFour := w.sink("both.example")
	w.record("mx.both.example. 60 IN AAAA ::1")
	if _, err := n.submit("ann@here.example",
		letter("ann@here.example", "eve@both.example",
			"six-1"), [2]string{}, "eve@both.example"); err != nil {
		t.Fatal(err)
	}
	n.wait("rid of the message", func() bool { return len(overSix.got())+len(overFour.got()) > 0 })
	if len(overFour.got()) != 1 {
		t.Error("it went over IPv6, where this node has no name")
	}
}

// dialFrom is dialSMTP from an address of its own.
func dialFrom(t *testing.T, ip, to string) *smtpClient {
	t.Helper()
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(ip)}}
	conn, err := dialer.Dial("tcp", to)
	if err != nil {
		t.Fatal(err)
	}
	c, err := greetSMTP(conn)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.close)
	return c
}

func deviceSends(t *testing.T, n *node, far *sink) {
	for _, network := range []string{"0.0.0.0/0", "203.0.113.0/24", "2001:db8::/64"} {
		if _, err := n.try("", "device", "add", network, "office@here.example"); err == nil {
			t.Errorf("anybody in %s may send", network)
		}
	}
	n.command("", "device", "add", "127.0.0.77", "office@here.example")
	for _, listener := range []string{"smtp", "submission"} {
		before := len(far.got())
		scan := func(from string) []byte {
			return letter(from, "eve@far.example",
				"scan-"+listener)
		}
		if _, err := dialFrom(t, "127.0.0.77", n.at(listener)).post("office@here.example",
			scan("office@here.example"), [2]string{}, "eve@far.example"); err != nil {
			t.Errorf("%s: %v", listener, err)
			continue
		}
		n.wait("rid of the scan", func() bool { return len(far.got()) > before })
		if _, err := dialFrom(t, "127.0.0.77", n.at(listener)).post("ann@here.example",
			scan("ann@here.example"), [2]string{}, "eve@far.example"); err == nil {
			t.Errorf("%s: the device sends as somebody else", listener)
		}
		if _, err := dialFrom(t, "127.0.0.78", n.at(listener)).post("office@here.example",
			scan("office@here.example"), [2]string{}, "eve@far.example"); err == nil {
			t.Errorf("%s: its neighbour sends, too", listener)
		}
	}
	n.command("", "device", "remove", "127.0.0.77")
	if _, err := dialFrom(t, "127.0.0.77", n.at("smtp")).post("office@here.example",
		letter("office@here.example", "eve@far.example",
			"late"), [2]string{}, "eve@far.example"); err == nil {
		t.Error("it still sends")
	}
}

func secondaryMX(t *testing.T, w *world, n *node, far *sink) {
	var away atomic.Bool
	first := w.sink("friend.example", func(s *sink) {
		s.behave = func(line string) string {
			switch {
			case away.Load():
				return "drop"
			case strings.HasPrefix(line, "RCPT TO:<nobody"):
				return "550 5.1.1 Nobody of that name"
			}
			return ""
		}
	})
	w.record("friend.example. 60 IN MX 20 mx.here.example.")
	send := func(to string) error {
		t.Helper()
		c, err := dialSMTP(n.at("smtp"))
		if err != nil {
			t.Fatal(err)
		}
		defer c.close()
		_, err = c.post("dan@far.example", letter("dan@far.example", to, "second-1"), [2]string{},
			to)
		return err
	}
	if err := send("ann@friend.example"); err == nil {
		t.Fatal("mail for a domain is taken that nobody named")
	}
	n.command("", "secondary", "add", "friend.example")
	if err := send("ann@friend.example"); err != nil {
		t.Errorf("a recipient that the first MX has: %v", err)
	}
	if err := send("nobody@friend.example"); err == nil ||
		!strings.Contains(err.Error(), "Nobody of that name") {
		t.Errorf("a recipient that it has not: %v", err)
	}
	if err := send("ann@other.example"); err == nil {
		t.Error("an open relay")
	}
	n.wait("rid of what it took", func() bool { return len(first.got()) == 1 })
	away.Store(true)
	if err := send("bob@friend.example"); err != nil {
		t.Errorf("while the first MX is away: %v", err)
	}
	forger := dialFrom(t, "127.0.0.78", n.at("smtp")) // from where far.example does not send
	if _, err := forger.post("victim@far.example",
		letter("victim@far.example", "nobody-1@friend.example",
			"forged"), [2]string{}, "nobody-1@friend.example"); err != nil {
		t.Errorf("a forged sender, while the first MX is away: %v", err)
	}
	if err := send("nobody-2@friend.example"); err != nil {
		t.Error(err)
	}
	n.wait("deferred", func() bool {
		l := n.queue().Recipients
		return len(l) == 3 && l[0].Attempts*l[1].Attempts*l[2].Attempts > 0
	})
	away.Store(false)
	n.command("", "queue", "retry", "--all")
	n.wait("rid of what it kept", func() bool { return len(first.got()) == 2 })
	if got := first.got()[1]; got.to[0] != "bob@friend.example" ||
		strings.Contains(got.data, "Return-Path") {
		t.Errorf("the first MX got %+v", got)
	}
	n.drained()
	reports := ""
	for _, m := range far.got() {
		if strings.Contains(m.data, "multipart/report") {
			reports += strings.Join(m.to, " ")
		}
	}
	if reports != "dan@far.example" {
		t.Errorf("reports went to %q, want only who sent the message", reports)
	}
}
