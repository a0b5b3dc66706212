package web

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

func TestBrowserShopLearnsNoAccount(t *testing.T) {
	t.Parallel()
	const owner, shop = "zelda@" + domain, "sales@shop.example"
	w := harness.NewWorld(t)
	sink := w.Sink("shop.example")
	w.Record(`shop.example. TXT "v=spf1 ip4:127.0.0.0/8 -all"`)
	w.Sink("home.example", harness.Replying(map[string]string{"RCPT": "550 5.1.1 Zelda has moved"}))
	c := harness.StartCluster(t, 3, harness.ClusterOptions{Flags: w.Flags(domain), Users: true}, "zelda", "heir")
	n, mx := harness.Office{Node: c.Nodes[1]}, c.Nodes[2]
	n.Refuses("mask add "+owner, "they are off")
	n.Run("policy set masked-addresses 1")
	n.Run("account set " + owner + " --name Zelda")
	n.Run("domain set " + domain + " --catch-all heir@" + domain)
	n.Command("Zelda is away", "vacation", "set", owner)
	n.Run("forward add " + owner + " z@home.example --keep")

	b := browser.New(t, n.Node)
	b.URL = n.URL("")
	b.Open("/account/masks")
	b.LogIn(owner, password)
	b.Text("Make an address")
	b.Do("make one", browser.Click("main button.primary"))
	b.Text("This is your new address")
	b.Shots("masks")
	mask := n.Value(n.Run("mask list "+owner, `!"used"`), "address")
	n.Refuses("mask add "+owner, "may have 1")
	n.Has(n.Visitor("heir@"+domain).Post("/account/masks/change", "do=off&address="+mask), "404 ")

	c.Settle()
	mx.MustReceive(shop, mask, "your-order", "")
	n.Until("mask list", `"used"`)
	n.Until("trace "+shop, "has moved")
	b.WithoutScript()
	b.Open("/mail")
	b.Follow("your-order")
	b.Do("reply", browser.Click(`a[aria-label=Reply]`))
	b.Do("send", browser.Click(`button[value=send]`))
	n.Wait("answered", func() bool { return len(sink.Got()) > 0 })
	n.Has(strings.ToLower(fmt.Sprint(sink.Got())), "from: <"+mask+">", "!zelda", "!home.example")

	n.Run("account rename " + owner + " zoe@" + domain)
	n.Run("account offboard zoe@" + domain + " heir@" + domain)
	n.MustReceive(shop, mask, "your-invoice", "")
	n.Arrives("heir@"+domain, "your-invoice")

	for _, step := range []string{"mask set " + mask + " --off", "mask remove " + mask, "route set " + domain + " mx.shop.example --share --tls none",
		"domain rename " + domain + " new.example"} {
		n.Run(step)
		for _, address := range []string{mask, strings.ToUpper(strings.Replace(mask, "@", "+x@", 1))} {
			n.Has(fmt.Sprint(step, n.Inbound(shop, address, harness.PlainMessage(shop, address, "offer"))), "550")
		}
		n.Refuses("account add "+mask, "masked address")
	}
	c.Agree()
}

func TestOtherAnswersKeepTheMask(t *testing.T) {
	t.Parallel()
	const owner = "zelda@a.example"
	n := harness.NewOffice(t, owner, "shop@b.example", staff("bob"))
	n.Run("policy set masked-addresses 1")
	n.Run("account set " + owner + " --name Zelda")
	mask := n.Value(n.Run("mask add "+owner), "address")
	zelda := n.Visitor(owner)

	// A blind copy beside another recipient, whose event has no guests.
	invite := func(uid string) (ref string) {
		raw := "From: shop@b.example|Subject: " + uid + "|Content-Type: text/calendar; method=REQUEST||BEGIN:VCALENDAR|VERSION:2.0|" +
			"METHOD:REQUEST|BEGIN:VEVENT|UID:" + uid + "|DTSTAMP:20260101T100000Z|DTSTART:20900101T100000Z|SUMMARY:" + uid +
			"|ORGANIZER:mailto:desk@shop.example|END:VEVENT|END:VCALENDAR|"
		_, err := n.Submit("shop@b.example", []byte(strings.ReplaceAll(raw, "|", "\r\n")), [2]string{}, mask, staff("bob"))
		n.Must(err)
		n.Has(n.Arrives(owner, uid), "!zelda")
		n.Has(n.Arrives(staff("bob"), uid), "!"+mask)
		return regexp.MustCompile(`name="sel" value="([^"]+)`).FindStringSubmatch(zelda.Get("/mail"))[1]
	}
	fitting, sale := invite("fitting"), invite("sale")

	n.Has(zelda.Get("/mail/compose?mailto=off@shop.example&about="+fitting), `selected data-signature="">`+mask)
	n.Has(zelda.Post("/mail/invitation", "do=accepted&sel="+fitting), "200 OK")
	answer := n.IMAP(owner, password, "SELECT Drafts", "UID FETCH 1:* BODY[]", "SELECT Sent", "UID FETCH 1:* BODY[]")
	n.Has(strings.ToLower(answer), "from: <"+mask, "!zelda")

	n.Run("mask set " + mask + " --off")
	n.Has(zelda.Post("/mail/invitation", "do=declined&sel="+sale), "would reveal your account")
}
