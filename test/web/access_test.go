package web

import (
	"encoding/base64"
	"html"
	"regexp"
	"strings"
	"testing"

	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

func TestBrowserAsksBeforeItOpensMore(t *testing.T) {
	t.Parallel()
	const eve = "eve@a.example"
	w := newAccessWorld(t)
	w.Run("account access add " + accessOwner + " " + eve + " read")
	w.IMAP(accessOwner, password, "DELETEACL Salaries "+eve)

	b := browser.New(t, w.Node)
	b.URL = w.URL("")
	b.Open("/admin/accounts/" + accessOwner)
	b.LogIn("admin@"+domain, password)
	b.Send("access-add", "Access granted", "colleague", eve, "level", "edit")
	b.Text("With exceptions")
	w.Has(w.IMAP(eve, password, `LIST "" *`, `MYRIGHTS "Other Users/`+accessOwner+`/Projects"`), "!Salaries", "Projects", "eikl")

	b.Open("/sites/home/settings")
	b.Do("replace the rules", browser.Click("textarea[name=rules]"))
	b.Until(`(() => { const t = document.querySelector("textarea[name=rules]"); t.value = ""; return t.dispatchEvent(new Event("input", {bubbles: true})) })()`)
	b.Do("save", browser.Click(".savebar .primary"))
	b.Text("drop or relax allow")
	b.Text("behind a login")
	b.Shots("opening-site")
	b.Turn("take the proposal", browser.Click("[data-question] .primary"))
	w.Run("site show home", `"production":"login"`)
}

func TestDeploymentThatOpensASiteWaitsForAnAnswer(t *testing.T) {
	t.Parallel()
	n := harness.NewSiteNode(t)
	n.Command(password, "account", "add", "ann@"+domain, "--password-stdin")
	n.Command("", "site", "grant", "club", "ann@"+domain, "owner")
	harness.SiteDeploy(n, harness.SiteFiles{"index.html": "one", "site.toml": "[[rule]]\ndeny = true\n"})

	open := harness.SiteFiles{"index.html": "two"}
	harness.SiteRefused(n, "would open the site club", "site", "deploy", "club", open.Folder(t))

	admin, visitor := harness.NewSiteVisitor(n).LogIn("admin"), harness.NewSiteVisitor(n)
	admin.Post(harness.SiteWebmail+"/sites/club/overview", "do=rollback&on=production&to=2").Is(409, "Change nothing", "each upload").Lacks(`value="keep"`)
	visitor.Get("/").Is(403)

	admin.Post(harness.SiteWebmail+"/sites/club/overview", "do=rollback&on=production&to=2&opening=open").Is(200, "access is wider")
	visitor.Get("/").Is(200, "two")
}

func TestDepartureOpensOnlyWhatItNames(t *testing.T) {
	t.Parallel()
	const eve, fay = "eve@a.example", "fay@a.example"
	w := newAccessWorld(t)
	w.Run("calendar share " + accessOwner + " Calendar " + eve + " write")
	w.Run("calendar share " + accessOwner + " Family staff@a.example read")
	w.Run("account access add " + accessOwner + " " + fay + " read")
	w.IMAP(accessOwner, password, "DELETEACL Salaries "+fay)

	result := string(w.Plain("account", "offboard", accessOwner, fay, "--no-access"))
	w.Has(result, `"Calendar" (`+eve+`): stays`, `"Family" (staff@a.example): passes`)
	if now := w.look(); now[sight{fay, "Calendar"}] || !now[sight{eve, "Calendar"}] || now[sight{fay, "Salaries"}] || !now[sight{fay, "Family"}] {
		t.Errorf("got %v, want everybody to read what they did, at the same addresses", now)
	}

	home := harness.DAVAsk(w.Transport(), fay, "PROPFIND", w.URL("/dav/calendars/"+fay+"/"), "", "Depth: 1")
	w.Has(home.Body, "/shared~"+w.calendars["Family"]+"/", "!/taken-from")
	w.Run("calendar list "+fay, `"name":"Family"`)
	w.Has(w.dav(fay, "PUT", "shared~"+w.calendars["Family"]+"/new.ics", harness.DAVEvent("new", "DTSTART:20400102T100000Z")), "201 ")

	w.Run("account offboard "+accessOwner+" "+fay, `"kept_closed":["the folder \"Salaries\"`)
	w.Has(w.admin.Post("/admin/accounts/"+accessOwner, "do=account-offboard&sure=1&access=1&address="+accessOwner+"&successor="+fay), "200 ")
	w.Has(w.IMAP(fay, password, `LIST "" *`), "Projects", "!Salaries")
}

func TestShareOfAllFoldersShowsThatSomeAreWithheld(t *testing.T) {
	t.Parallel()
	const eve, list = "eve@a.example", "account access list " + accessOwner
	n := harness.NewOffice(t, accessOwner, eve)
	n.Run("account access add " + accessOwner + " " + eve + " edit")
	n.Run(list, "!partial")

	for _, withhold := range []string{"DELETEACL Drafts " + eve, "SETACL Drafts " + eve + " lr"} {
		n.IMAP(accessOwner, password, withhold)
		n.Run(list, `"detail":"edit","partial":true`)
		n.Has(string(n.Plain("account", "show", accessOwner)), "account-share (with exceptions)")

		n.Run("account access add " + accessOwner + " " + eve + " edit --keep-closed=false")
		n.Run(list, "!partial")
	}
}

func TestShareAfterRemovalNamesTheFoldersThatOpen(t *testing.T) {
	t.Parallel()
	const eve = "eve@a.example"
	const add, remove = "account access add " + accessOwner + " " + eve + " read",
		"account access remove " + accessOwner + " " + eve
	n := harness.NewOffice(t, accessOwner, eve)
	n.Run(add)
	n.IMAP(accessOwner, password, "CREATE Salaries", "DELETEACL Salaries "+eve)
	n.Run(add, `"kept_closed":["the folder \"Salaries\"`, `!"opened"`)

	n.Run(remove)
	n.Run(add, `"opened":[`, `"Salaries"`, "!kept_closed")
}

func TestRenamedInboxStaysWithheld(t *testing.T) {
	t.Parallel()
	const eve, fay, old = "eve@a.example", "fay@a.example", `"Other Users/` + accessOwner + `/Old"`
	n := harness.NewOffice(t, accessOwner, eve, fay)
	n.Run("account access add " + accessOwner + " " + eve + " read")
	n.Run("account access add " + accessOwner + " " + fay + " edit")

	n.IMAP(accessOwner, password, "DELETEACL INBOX "+eve, "SETACL INBOX "+fay+" lr", "RENAME INBOX Old", "CREATE New")
	n.Has(n.IMAP(eve, password, `LIST "" *`), "/New", "!/Old")
	n.Has(n.IMAP(fay, password, "MYRIGHTS "+old), old+" lr\r\n")
}

func TestSenderWhoIsKeptOutDependsOnOtherShares(t *testing.T) {
	t.Parallel()
	const fay = "fay@a.example"
	w := newAccessWorld(t)
	w.Run("calendar share " + accessOwner + " Calendar staff@a.example write")
	w.Run("account access add " + accessOwner + " " + fay + " send")

	w.Run("calendar share " + accessOwner + " Calendar staff@a.example none")
	if w.look()[sight{fay, "Calendar"}] {
		t.Error("the calendar has come with the right to send, want it closed")
	}
}

func TestClientThatMovesInvitationsOpensNoCalendar(t *testing.T) {
	t.Parallel()
	w := newAccessWorld(t)
	w.Run("account access add "+accessOwner+" eve@a.example send --keep-closed=false", `"opens":["the calendar \"Calendar\"`)
	w.Has(w.dav(accessOwner, "PROPPATCH", "inbox/", `<propertyupdate xmlns="DAV:"><set><prop>
		<schedule-default-calendar-URL xmlns="urn:ietf:params:xml:ns:caldav"><href xmlns="DAV:">/dav/calendars/`+accessOwner+`/Family/</href>
		</schedule-default-calendar-URL></prop></set></propertyupdate>`), "207 ")

	if now := w.look(); now[sight{"eve@a.example", "Family"}] || !now[sight{"eve@a.example", "Calendar"}] {
		t.Errorf("got %v, want Eve to read only the default calendar", now)
	}
}

func TestOrganizerHearsOfADeclinedRoom(t *testing.T) {
	t.Parallel()
	const ann, bob, dan = "ann@a.example", "bob@a.example", "dan@a.example"
	n := harness.NewOffice(t, ann, bob, dan, "attic@a.example")
	n.Run("calendar set attic@a.example Calendar --resource room")
	n.Run("alias add office@a.example " + ann + " " + dan)
	plan := func(who, title string, guests ...string) {
		lines := []string{"SUMMARY:" + title, "DTSTART:20400102T100000Z", "DURATION:PT1H", "ORGANIZER:mailto:" + who}
		for _, guest := range guests {
			lines = append(lines, "ATTENDEE:mailto:"+guest)
		}
		n.Has(n.Basic(who, "PUT", "", "/dav/calendars/"+who+"/calendar/"+title+".ics", harness.DAVEvent(title, lines...)), "201 ")
	}

	plan(ann, "First", "attic@a.example")
	plan(bob, "Second", "attic@a.example", "office@a.example")
	n.Has(n.Arrives(bob, "Second"), "attic@a.example", "Declined")
	n.Has(n.IMAP(ann, password, "EXAMINE INBOX", "UID FETCH 1:* ENVELOPE"), "!Declined")

	page := n.Visitor(bob)
	n.Has(page.Get("/calendar?view=list&date=2040-01-02"), "attic@a.example has declined")
	n.Has(page.Post("/calendar/edit", "title=Third&start-date=2040-01-02&start-time=10:00&end-date=2040-01-02&end-time=11:00&zone=UTC&guests=attic@a.example"),
		"Choose another time or another room")

	// The people behind an alias answer as a group's members do.
	copyOf := regexp.MustCompile(`calendar/[^<]+\.ics`).FindString(
		harness.DAVAsk(n.Transport(), dan, "PROPFIND", n.URL("/dav/calendars/"+dan+"/calendar/"), "", "Depth: 1").Body)
	_, event, _ := strings.Cut(strings.ReplaceAll(n.Basic(dan, "GET", "", "/dav/calendars/"+dan+"/"+copyOf, ""), "\r\n ", ""), "\n")
	accepted := regexp.MustCompile(`ATTENDEE[^\r]*:mailto:`+dan).ReplaceAllString(event, "ATTENDEE;PARTSTAT=ACCEPTED:mailto:"+dan)
	n.Has(n.Basic(dan, "PUT", "", "/dav/calendars/"+dan+"/"+copyOf, accepted), "204 ")
	n.Has(strings.ReplaceAll(n.Basic(bob, "GET", "", "/dav/calendars/"+bob+"/calendar/Second.ics", ""), "\r\n ", ""), "ACCEPTED", dan)
}

func TestAdministratorHearsWhatASettingDoes(t *testing.T) {
	t.Parallel()
	n := harness.NewOffice(t, "ann@a.example", "bob@a.example")
	n.Plain("account", "password", "bob@a.example", "--cram-md5")
	findings, _ := n.Try("", "doctor", "--offline") // other checks fail without a DNS
	n.Has(string(findings), "switched on for bob@a.example")

	n.Has(string(n.Plain("policy", "set", "empty-trash-after", "30d")), "720h", "!warning")
	n.Has(string(n.Plain("policy", "set", "empty-trash-after", "1m")), "m stands for minutes")
	n.Has(string(n.Plain("policy", "set", "sendmail-outside", "all")), "one Unix user")
}

func TestInvitationEndsWithItsReason(t *testing.T) {
	t.Parallel()
	const boss, open = "boss@a.example", `"kind":"invitation"`
	n := harness.NewOffice(t, boss)
	n.Run("site settings --trusted-proxies 192.0.2.0/24") // so that there is a link
	n.Run("domain administrator a.example " + boss)
	page := n.Visitor(boss)

	for _, c := range []struct{ address, change, afterwards string }{
		{"one@a.example", "account rename one@a.example one@b.example", "one@b.example"},
		{"two@a.example", "account set two@a.example --remove-password", "two@a.example"},
	} {
		address := c.address
		n.Has(page.Post("/admin/accounts", "do=account-add&address="+address+"&invite_to="+boss), "200 OK") // as Enter sends it
		n.Has(page.Get("/admin/accounts/"+address), "An invitation is open")
		n.Run("account rename "+boss+" chief-"+address, "chief-") // which changes nobody's domains
		n.Run("account rename chief-" + address + " " + boss)
		n.Run("account show "+address, open)

		n.Run(c.change)
		n.Run("account show "+c.afterwards, "!"+open)
	}
}

// signedMessage wraps a MIME entity as S/MIME's signed-data, with BER's indefinite lengths and without a signer.
func signedMessage(entity string) string {
	const oid = "\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x07"
	data := "\x30\x80" + oid + "\x02\xa0\x80\x30\x80\x02\x01\x01\x31\x00\x30\x80" + oid + "\x01\xa0\x80\x24\x80"
	for i := 0; i < len(entity); i += 100 {
		run := entity[i:min(i+100, len(entity))]
		data += "\x04" + string(rune(len(run))) + run
	}
	return "Content-Type: application/pkcs7-mime; smime-type=signed-data; name=smime.p7m\r\nContent-Transfer-Encoding: base64\r\n\r\n" +
		base64.StdEncoding.EncodeToString([]byte(data+strings.Repeat("\x00", 12))) + "\r\n"
}

func TestWebmailTreatsAWrappedMessageAsItShowsIt(t *testing.T) {
	t.Parallel()
	const (
		ann  = "ann@a.example"
		tnef = "\x78\x9f\x3e\x22ky\x02\x10\x80\x01\x00\x09\x00\x00\x00quote.txtcs\x02\x0f\x80\x06\x00\x06\x00\x00\x00Boardscs" +
			"\x01\x0c\x80\x02\x00\x0f\x00\x00\x00Walnut is dear.cs"
		mixed = "Content-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n"
	)
	winmail := "Content-Type: application/ms-tnef; name=winmail.dat\r\nContent-Transfer-Encoding: base64\r\n\r\n" +
		base64.StdEncoding.EncodeToString([]byte(tnef)) + "\r\n--b--\r\n"

	n := harness.NewOffice(t, ann)
	page := n.Visitor(ann)
	for subject, body := range map[string]string{
		"alone":  mixed + winmail,
		"beside": mixed + "\r\nWalnut <<quote.txt>> is dear.\r\n--b\r\n" + winmail,
		"signed": signedMessage(mixed + "\r\nWalnut is dear.\r\n--b\r\nContent-Disposition: attachment; filename=quote.txt\r\n\r\nBoards\r\n--b--\r\n"),
	} {
		n.Hand(harness.Stranger, ann, "From: "+harness.Stranger+"\r\nSubject: "+subject+"\r\nMIME-Version: 1.0\r\n"+body)
		for _, query := range []string{"walnut", "filename:quote", "boards"} {
			n.Has(page.Get("/mail/search?q="+query+"+in:anywhere+subject:"+subject), ">"+subject+"<")
		}

		ref := regexp.MustCompile(`name="sel" value="(\d+)\.(\d+)`).FindStringSubmatch(page.Get("/mail/search?q=in:anywhere+subject:" + subject))
		_, letter, _ := strings.Cut(page.Get("/mail/b/"+ref[1]+"/"+ref[2]), `class="letter"`)
		if n.Has(letter, `title="quote.txt"`, "!Open it in a mail client", "!message.txt"); strings.Count(letter, "is dear") != 1 {
			t.Errorf("%s: want the text once in %s", subject, letter)
		}
		if subject == "signed" {
			n.Has(letter, "not verified")
		}

		n.Has(html.UnescapeString(page.Get("/mail/compose?alone&reply="+ref[1]+"."+ref[2])), "> Walnut")
		n.Has(page.Get("/mail/compose?alone&forward="+ref[1]+"."+ref[2]), "is dear", "<span>quote</span>", "!<span>winmail</span>")
	}
}

func TestLinksOfAMaskedMessageKeepTheMask(t *testing.T) {
	t.Parallel()
	const owner = "zelda@a.example"
	n := harness.NewOffice(t, owner, "shop@b.example")
	n.Run("policy set masked-addresses 1")
	mask := n.Value(n.Run("mask add "+owner+" --note Shoes"), "address")
	page := n.Visitor(owner)

	for _, body := range []string{"\r\nWrite to help@shop.example", "Content-Type: text/html\r\n\r\n<a href='MAILTO:help@shop.example?Subject=Hi'>x</a>"} {
		_, err := n.Submit("shop@b.example", []byte("From: shop@b.example\r\nSubject: blind\r\n"+body+"\r\n"), [2]string{}, mask)
		n.Must(err)

		ref := regexp.MustCompile(`name="sel" value="(\d+)\.(\d+)`).FindStringSubmatch(page.Get("/mail"))
		shown := n.Has(page.Get("/mail/b/"+ref[1]+"/"+ref[2]), "Received at the masked address <bdi>"+mask, ">Shoes<")
		wanted := []string{`value="` + mask + `" selected`, mask + " (Shoes)", "help@shop.example"}
		if strings.Contains(body, "html") {
			shown, wanted = page.Get("/mail/m/"+ref[1]+"/"+ref[2]+"/html/1"), append(wanted, `value="Hi"`)
		}

		link := regexp.MustCompile(`/mail/compose\?[^"]*help[^"]*`).FindString(shown)
		n.Has(page.Get(html.UnescapeString(link)), wanted...)
		n.Has(page.Get("/calendar/edit?message=/mail/m/"+ref[1]+"/"+ref[2]), "would come from your account")
	}
}

func TestMessageIsAnsweredFromTheMaskThatGotIt(t *testing.T) {
	t.Parallel()
	const owner, shop = "zelda@a.example", "shop@b.example"
	n := harness.NewOffice(t, owner, shop)
	n.Run("policy set masked-addresses 2")
	mask, removed := n.Value(n.Run("mask add "+owner+" --note Shoes"), "address"), n.Value(n.Run("mask add "+owner), "address")
	detailed := strings.Replace(mask, "@", "+x@", 1)

	cases := []struct{ subject, to, recipient, note string }{
		{"guess", owner, mask, ">Shoes<"},
		{"both", owner + ", " + mask, mask, ">Shoes<"},
		{"detail", detailed, detailed, ">Shoes<"},
		{"removed", removed, removed, "!>Shoes<"},
	}
	for _, c := range cases {
		raw := "From: " + shop + "\r\nTo: " + c.to + "\r\nSubject: " + c.subject + "\r\n\r\nWrite to help@shop.example\r\n"
		_, err := n.Submit(shop, []byte(raw), [2]string{}, c.recipient)
		n.Must(err)
	}
	n.Run("mask remove " + removed)

	page, author := n.Visitor(owner), regexp.MustCompile(`<option[^>]* selected[^>]*>([^< ]*@[^< ]*)`)
	for _, c := range cases {
		ref := regexp.MustCompile(`name="sel" value="(\d+)\.(\d+)`).FindStringSubmatch(page.Get("/mail/search?q=subject:" + c.subject))
		shown := n.Has(html.UnescapeString(page.Get("/mail/b/"+ref[1]+"/"+ref[2])), "masked address <bdi>"+c.recipient, c.note)

		link, name := regexp.MustCompile(`/mail/compose\?[^"]*help[^"]*`).FindString(shown), ref[1]+"."+ref[2]
		for _, path := range []string{link, "/mail/compose?alone&reply=" + name, "/mail/compose?alone&forward=" + name} {
			if got := html.UnescapeString(author.FindStringSubmatch(page.Get(path))[1]); got != c.recipient {
				t.Errorf("%s: %s writes from %s, want %s", c.subject, path, got, c.recipient)
			}
		}
	}
}
