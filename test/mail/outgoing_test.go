package mail

import (
	"encoding/json"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"trivet/internal/testkit/freeport"
	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// TestAdministratorsDay: addresses as they are copied, a domain that comes and goes, where a message went, and a smarthost.
func TestAdministratorsDay(t *testing.T) {
	t.Parallel()
	w := harness.NewWorld(t)
	far := w.Sink("far.example")
	n := w.Appliance("here.example", "ann", "bob")
	writeInWebmail(n, "ann@here.example", "eve@far.example", "from the webmail")

	n.Step("addresses", func(t *testing.T) { copiedAddresses(t, n) })
	n.Step("switches", func(t *testing.T) {
		if _, err := n.Try("", "serve", "--monitor", "off", "--data", t.TempDir()); err == nil ||
			strings.Contains(err.Error(), "unexpected argument") {
			t.Errorf("serve --monitor off: %v", err)
		}
		n.Command("", "route", "set", "--sender", "off", "inside.example", freeport.Addr(t), "--tls",
			"none")
		n.Command("", "--json", "on", "route", "remove", "--sender", "off", "inside.example")
	})
	n.Step("domain", func(t *testing.T) {
		n.Command("", "domain", "add", "guest.example")
		n.Command("", "domain", "remove", "guest.example")
		n.Command("", "domain", "add", "guest.example")
		n.Command("", "alias", "add", "info@guest.example", "ann@here.example")
		if _, err := n.Try("", "domain", "remove", "guest.example"); err == nil {
			t.Error("an alias that somebody made went with its domain")
		}
	})
	n.Step("lists", func(t *testing.T) {
		for _, command := range []string{"trace nobody@far.example", "trace none", "ban list",
			"forward list", "group list", "route list", "certificate list", "spam challenged list"} {
			if out := n.Command("", strings.Fields(command)...); strings.Contains(string(out),
				"null") {
				t.Errorf("%s: %s", command, out)
			}
		}
	})
	n.Step("trace", func(t *testing.T) { tracedForward(t, n, far) })
	n.Step("smarthost", func(t *testing.T) { smarthostIsKnown(t, w, n) })
}

// writeInWebmail sends a message as the page does.
func writeInWebmail(n *harness.Node, from, to, subject string) {
	n.T.Helper()
	jar, err := cookiejar.New(nil)
	if err != nil {
		n.T.Fatal(err)
	}
	client := &http.Client{Jar: jar, Timeout: patience}
	for _, form := range []struct {
		path   string
		fields url.Values
	}{{"/login", url.Values{"address": {from}, "password": {password}}},
		{"/mail/compose", url.Values{"do": {"send"}, "to": {to}, "subject": {subject},
			"text": {"hello"}}}} {
		response, err := client.PostForm("http://"+n.At("http")+form.path, form.fields)
		if err != nil {
			n.T.Fatal(err)
		}
		response.Body.Close()
		if response.StatusCode != http.StatusOK {
			n.T.Fatalf("%s: %s", form.path, response.Status)
		}
	}
}

func copiedAddresses(t *testing.T, n *harness.Node) {
	const two = "carl,dora@here.example"
	for _, command := range [][]string{
		{"account", "add", two, "--password-stdin"}, {"alias", "add", two,
			"ann@here.example"}, {"alias", "add", "sales@here.example", "eve@far.example,"},
		{"group", "add", "all@here.example", "ann @here.example", "--owner",
			"ann@here.example"}, {"forward", "add", "ann@here.example", "eve,x@far.example"},
	} {
		if out, err := n.Try(password, command...); err == nil {
			t.Errorf("%q is taken: %s", command, out)
		}
	}
	n.Command(password, "account", "add", "mailto:carl@here.example ", "--password-stdin")
	if _, err := n.Submit("carl@here.example",
		harness.PlainMessage("carl@here.example", "ann@here.example",
			"carl-1"), [2]string{}, "ann@here.example"); err != nil {
		t.Errorf("whoever was copied as a link cannot send: %v", err)
	}
	n.Command("", "alias", "add", "sales@here.example", "ann@here.example")
	if _, err := n.Try("[alias]\n'sales@here.example' = ['ann,bob@here.example']\n", "settings",
		"apply", "-"); err == nil {
		t.Error("settings with two addresses in one are taken")
	}
	if out := n.Command("", "alias", "list"); !strings.Contains(string(out), "sales@here.example") {
		t.Errorf("what was refused took the alias away: %s", out)
	}
}

func tracedForward(t *testing.T, n *harness.Node, far *harness.Sink) {
	n.Command("", "forward", "add", "bob@here.example", "bob@far.example", "--keep")
	c, err := harness.DialSMTP(n.At("smtp"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Post("dan@far.example", harness.PlainMessage("dan@far.example", "bob@here.example", "onward"),
		[2]string{}, "bob@here.example"); err != nil {
		t.Fatal(err)
	}
	n.Wait("rid of what is forwarded", func() bool {
		return len(far.Got()) > 0 &&
			len(n.Trace("bob@here.example")) > 0
	})
	n.Drained()
	for _, what := range []string{"bob@here.example", "dan@far.example", "bob@far.example"} {
		ways := n.Trace(what)
		if len(ways) != 1 || ways[0].Sender != "dan@far.example" {
			t.Fatalf("trace %s: %+v", what, ways)
		}
		if steps := ways[0].Steps(); steps != "received dan@far.example\ndelivered bob@here.example\nforwarded bob@here.example\nqueued bob@far.example\nsent bob@far.example" {
			t.Errorf("trace %s:\n%s", what, steps)
		}
	}
	n.Wait("rid of what was written in the webmail",
		func() bool { return len(n.Trace("eve@far.example")) > 0 })
	if e := n.Trace("eve@far.example")[0].Events[0]; e.Remote != "" ||
		e.Address != "ann@here.example" {
		t.Errorf("what was written in the webmail comes from %+v", e)
	}
}

func smarthostIsKnown(t *testing.T, w *harness.World, n *harness.Node) {
	w.Sink("smart.example")
	n.Command("", "route", "set", "*", "mx.smart.example:"+w.Port, "--tls", "none")
	if records := string(n.Command("", "domain", "dns", "here.example")); !strings.Contains(records,
		"v=spf1 mx a:mx.smart.example ip4:127.0.0.1 -all") {
		t.Errorf("the records do not name the smarthost: %s", records)
	}
	finding := func(command []string, check string) (status string) {
		t.Helper()
		// it fails when something is wrong, as much is in this world
		out, _ := n.Try("", command...)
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
	w.Forget("here.example.")
	w.Record(`here.example. 60 IN TXT "v=spf1 a:mx.smart.example -all"`)
	if status := finding(check, policy); status != "ok" {
		t.Errorf("a policy with the smarthost is %s", status)
	}
	if status := finding([]string{"doctor", "--no-blocklists", "--ntp", freeport.Addr(t)},
		"outbound port 25"); status != "ok" {
		t.Errorf("port 25 is %s", status)
	}
}

// TestWhoMaySend: devices without login, a backup MX, and IPv6 without a reverse name.
func TestWhoMaySend(t *testing.T) {
	t.Parallel()
	w := harness.NewWorld(t)
	far := w.Sink("far.example")
	n := w.Appliance("here.example", "ann", "office")
	n.Step("ipv6", func(t *testing.T) { namelessIPv6(t, w, n) })
	n.Step("device", func(t *testing.T) { deviceSends(t, n, far) })
	n.Step("secondary", func(t *testing.T) { secondaryMX(t, w, n, far) })
}

func namelessIPv6(t *testing.T, w *harness.World, n *harness.Node) {
	six, err := net.Listen("tcp", "[::1]:"+w.Port)
	need.Kernel(t, "IPv6", err)
	defer six.Close()
	overSix := &harness.Sink{World: w, Ended: make(chan struct{})}
	defer close(overSix.Ended)
	go func() {
		for {
			conn, err := six.Accept()
			if err != nil {
				return
			}
			go overSix.Serve(conn)
		}
	}()
	overFour := w.Sink("both.example")
	w.Record("mx.both.example. 60 IN AAAA ::1")
	if _, err := n.Submit("ann@here.example",
		harness.PlainMessage("ann@here.example", "eve@both.example",
			"six-1"), [2]string{}, "eve@both.example"); err != nil {
		t.Fatal(err)
	}
	n.Wait("rid of the message", func() bool { return len(overSix.Got())+len(overFour.Got()) > 0 })
	if len(overFour.Got()) != 1 {
		t.Error("it went over IPv6, where this node has no name")
	}
}

// dialFrom is DialSMTP from an address of its own.
func dialFrom(t *testing.T, ip, to string) *harness.SMTPClient {
	t.Helper()
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(ip)}}
	conn, err := dialer.Dial("tcp", to)
	if err != nil {
		t.Fatal(err)
	}
	c, err := harness.GreetSMTP(conn)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func deviceSends(t *testing.T, n *harness.Node, far *harness.Sink) {
	for _, network := range []string{"0.0.0.0/0", "203.0.113.0/24", "2001:db8::/64"} {
		if _, err := n.Try("", "device", "add", network, "office@here.example"); err == nil {
			t.Errorf("anybody in %s may send", network)
		}
	}
	n.Command("", "device", "add", "127.0.0.77", "office@here.example")
	for _, listener := range []string{"smtp", "submission"} {
		before := len(far.Got())
		scan := func(from string) []byte {
			return harness.PlainMessage(from, "eve@far.example",
				"scan-"+listener)
		}
		if _, err := dialFrom(t, "127.0.0.77", n.At(listener)).Post("office@here.example",
			scan("office@here.example"), [2]string{}, "eve@far.example"); err != nil {
			t.Errorf("%s: %v", listener, err)
			continue
		}
		n.Wait("rid of the scan", func() bool { return len(far.Got()) > before })
		if _, err := dialFrom(t, "127.0.0.77", n.At(listener)).Post("ann@here.example",
			scan("ann@here.example"), [2]string{}, "eve@far.example"); err == nil {
			t.Errorf("%s: the device sends as somebody else", listener)
		}
		if _, err := dialFrom(t, "127.0.0.78", n.At(listener)).Post("office@here.example",
			scan("office@here.example"), [2]string{}, "eve@far.example"); err == nil {
			t.Errorf("%s: its neighbour sends, too", listener)
		}
	}
	n.Command("", "device", "remove", "127.0.0.77")
	if _, err := dialFrom(t, "127.0.0.77", n.At("smtp")).Post("office@here.example",
		harness.PlainMessage("office@here.example", "eve@far.example",
			"late"), [2]string{}, "eve@far.example"); err == nil {
		t.Error("it still sends")
	}
}

func secondaryMX(t *testing.T, w *harness.World, n *harness.Node, far *harness.Sink) {
	var away atomic.Bool
	first := w.Sink("friend.example", func(s *harness.Sink) {
		s.Behave = func(line string) string {
			switch {
			case away.Load():
				return "drop"
			case strings.HasPrefix(line, "RCPT TO:<nobody"):
				return "550 5.1.1 Nobody of that name"
			}
			return ""
		}
	})
	w.Record("friend.example. 60 IN MX 20 mx.here.example.")
	send := func(to string) error {
		t.Helper()
		c, err := harness.DialSMTP(n.At("smtp"))
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		_, err = c.Post("dan@far.example", harness.PlainMessage("dan@far.example", to, "second-1"), [2]string{},
			to)
		return err
	}
	if err := send("ann@friend.example"); err == nil {
		t.Fatal("mail for a domain is taken that nobody named")
	}
	n.Command("", "backup-mx", "add", "friend.example")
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
	n.Wait("rid of what it took", func() bool { return len(first.Got()) == 1 })
	away.Store(true)
	if err := send("bob@friend.example"); err != nil {
		t.Errorf("while the first MX is away: %v", err)
	}
	forger := dialFrom(t, "127.0.0.78", n.At("smtp")) // from where far.example does not send
	if _, err := forger.Post("victim@far.example",
		harness.PlainMessage("victim@far.example", "nobody-1@friend.example",
			"forged"), [2]string{}, "nobody-1@friend.example"); err != nil {
		t.Errorf("a forged sender, while the first MX is away: %v", err)
	}
	if err := send("nobody-2@friend.example"); err != nil {
		t.Error(err)
	}
	n.Wait("deferred", func() bool {
		l := n.Queue().Recipients
		return len(l) == 3 && l[0].Attempts*l[1].Attempts*l[2].Attempts > 0
	})
	away.Store(false)
	n.Command("", "queue", "retry", "--all")
	n.Wait("rid of what it kept", func() bool { return len(first.Got()) == 2 })
	if got := first.Got()[1]; got.To[0] != "bob@friend.example" ||
		strings.Contains(got.Data, "Return-Path") {
		t.Errorf("the first MX got %+v", got)
	}
	n.Drained()
	reports := ""
	for _, m := range far.Got() {
		if strings.Contains(m.Data, "multipart/report") {
			reports += strings.Join(m.To, " ")
		}
	}
	if reports != "dan@far.example" {
		t.Errorf("reports went to %q, want only who sent the message", reports)
	}
}
