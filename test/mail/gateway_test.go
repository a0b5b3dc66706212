package mail

import (
	"fmt"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

func TestJudgingAGatewaysMail(t *testing.T) {
	t.Parallel()
	const own, provider, ann = "127.0.4.1", "127.0.5.1", "ann@home.example"
	w := harness.NewWorld(t)
	n := w.Appliance("home.example", "ann")
	w.Forget("home.example.")
	for name, terms := range map[string]string{"bank": "ip4:192.0.2.1", "_spf.provider": "ip4:127.0.5.0/24",
		"tenant": "include:_spf.provider.example", "home": "ip4:192.0.2.9 ip4:" + own + " include:_spf.provider.example"} {
		w.Record(name + `.example. 60 IN TXT "v=spf1 ` + terms + ` -all"`)
		w.Record("_dmarc." + name + `.example. 60 IN TXT "v=DMARC1; p=reject"`)
	}
	n.Command("", "spam", "settings", "--greylist", "off")
	n.Command("", "gateway", "add", own, "--results", "gw.example")
	n.Command("", "gateway", "add", "_spf.provider.example")

	const local = "Received: by mail-f1.gw.example with SMTP id 2\r\n"
	const odd = "Received: from somewhere by gw.example\r\n"
	const passed = "Authentication-Results: gw.example; dmarc=pass header.from=bank.example\r\n"
	hop := func(ip string) string { return "Received: from a.example (a.example [" + ip + "]) by gw.example\r\n" }

	for name, c := range map[string]struct{ gateway, fields, author, want string }{
		"genuine":            {own, local + hop("192.0.2.1"), "bank", "inbox"},
		"forged boss":        {own, local + hop("192.0.2.1"), "home", "refused"},
		"colleague":          {own, hop("192.168.1.20"), "home", "inbox"},
		"unknown client":     {own, odd, "bank", "junk"},
		"unknown boss":       {own, odd, "home", "junk"},
		"believed":           {own, passed + hop("192.0.2.2"), "bank", "inbox"},
		"sender's results":   {own, hop("192.0.2.2") + passed, "bank", "refused"},
		"another's results":  {own, passed + hop("192.0.2.2"), "home", "refused"},
		"through provider":   {provider, local + hop("192.0.2.1"), "bank", "inbox"},
		"not believed":       {provider, passed + hop("192.0.2.2"), "bank", "refused"},
		"tenant":             {provider, local, "tenant", "inbox"},
		"tenant's server":    {provider, local + hop("192.0.2.2"), "tenant", "junk"},
		"tenant as boss":     {provider, local, "home", "junk"},
		"tenant as a branch": {provider, local, "branch.home", "junk"},
		"tenant's own hop":   {provider, local + hop("192.0.2.9"), "home", "junk"},
		"tenant, passed on":  {own, hop(provider) + local, "home", "junk"},
	} {
		from := "boss@" + c.author + ".example"
		before := len(n.InboxOf(ann))
		text := harness.PlainMessage(from, ann, fmt.Sprintf("%x", name))
		_, err := handFrom(t, c.gateway, n.At("smtp"), from, ann, c.fields+string(text))

		got := fmt.Sprint(err)
		switch {
		case strings.Contains(got, "(DMARC)"):
			got = "refused"
		case len(n.InboxOf(ann)) > before:
			got = "inbox"
		case err == nil:
			got = "junk"
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}

	forwarded := local + hop("192.0.2.1") + string(harness.PlainMessage("boss@bank.example", ann, "forwarded"))
	_, err := handFrom(t, provider, n.At("smtp"), "bob+srs@home.example", ann, forwarded)
	wantReply(t, err, "")

	n.Arrives(ann, "dmarc=pass (checked by the gateway)")
	harness.WantAll(t, string(n.Plain("trace", ann)), "the client behind the gateway is unknown", "only DKIM proves", "Junk")
	out, _ := n.Try("", "doctor", "--offline") // other findings may fail
	harness.WantAll(t, string(out), "gateway "+own, "names no client")

	n.Command("", "gateway", "remove", "_spf.provider.example")
	_, err = n.Try("", "gateway", "add", "_spf.nobody.example")
	wantReply(t, err, "cannot read the SPF record")
	if list := string(n.Plain("gateway", "list")); strings.Contains(list, "_spf") || !strings.Contains(list, "gw.example") {
		t.Errorf("the list is %q, want only the first gateway", list)
	}
}
