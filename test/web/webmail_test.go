package web

import (
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	cdpnetwork "github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"
	"github.com/emersion/go-imap/v2"

	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

// mailBrowser is a browser that is logged in, with mail of different shapes.
func mailBrowser(t *testing.T) (*harness.Node, *browser.Browser) {
	t.Helper()
	n, _ := harness.NewTLSNode(t, "--resolver", "off")
	me := "admin@" + domain
	n.Command(password, "account", "add", "bob@"+domain, "--password-stdin")
	n.Put("admin", "INBOX", 6, harness.Correspondence(me)...)
	n.Put("admin", "Sent", 1, "From: "+me+"\nTo: Priya Raman <priya@studio.example>\nSubject: Re: Floor plan, second draft\nMessage-ID: <plan2@mail.example>\nIn-Reply-To: <plan1@mail.example>\nReferences: <plan1@mail.example>\n\nCould the window be a little wider?\n")
	n.Put("admin", "Junk", 0, "From: Lucky Lottery <win@prize.example>\nTo: "+me+"\nSubject: You have won\nMessage-ID: <won@prize.example>\n\nClaim your prize now.\n")
	b := browser.New(t, n)
	b.Do("the size of a desk", chromedp.EmulateViewport(1280, 844)) // list and message stand side by side
	b.Open("/mail")
	b.LogIn(me, password)
	b.Text("Snow forecast")
	return n, b
}

// Somebody reads, answers, takes it back, sends, searches and sorts out spam, with the keyboard where that is quicker.
func TestBrowserMail(t *testing.T) {
	t.Parallel()
	n, b := mailBrowser(t)
	b.Shots("mail-list")
	b.Follow("Pictures from the harbour")
	b.Text("harbour at dawn")
	b.Shots("mail-read")
	b.Follow("Floor plan")
	b.Text("Moved it by half a metre")
	b.Text("Could the window be a little wider?") // what was sent belongs to the thread
	b.Shots("mail-thread")
	b.Follow("Seven essays")
	b.Text("2 remote images are blocked")
	b.Shots("mail-html")
	b.Key("k") // the thread above
	b.Text("harbour at dawn")

	b.Key("r")
	b.Text("Attach files")
	b.Shots("mail-write")
	b.Do("wait for the editor", chromedp.WaitVisible(".paper"))
	b.Do("remove the recipient", browser.Click(".recipient > :last-child"))
	b.Do("write", chromedp.SetValue("#to", "bob@"+domain), chromedp.SendKeys(".paper", "A "), browser.Click(".format [value=bold]"), chromedp.SendKeys(".paper", "fine"),
		browser.Click(".format [value=bold]"), chromedp.SendKeys(".paper", " boat."))
	b.Text("Saved") // by itself
	n.Wait("the draft", func() bool { return n.MailboxSize("admin", "Drafts") == 1 })
	b.Do("send", browser.Click(`button[value=send]`))
	b.Text("Sent in 10 seconds")
	b.Follow("Undo")
	b.Text("Taken back")
	b.Do("send again", browser.Click(`button[value=send]`))
	b.Text("Sent in 10 seconds")
	n.Wait("the letter", func() bool { return n.MailboxSize("bob", "INBOX") == 1 })
	if letter := newest(n, "bob", "INBOX"); !strings.Contains(letter, "A <b>fine</b> boat.") || !strings.Contains(letter, "\r\nA fine boat.") {
		t.Errorf("bob got %s", letter)
	}
	n.Wait("what was sent", func() bool { return n.MailboxSize("admin", "Sent") == 2 && n.MailboxSize("admin", "Drafts") == 0 })

	b.Open("/mail")
	n.Put("admin", "INBOX", 0, "From: Late <late@far.example>\nSubject: Just arrived\n\nNews.\n")
	b.Do("see it come by itself", chromedp.WaitVisible(`//main//a[contains(., "Just arrived")]`))
	b.Key("j")
	b.Key("!")
	b.Text("1 marked as spam")
	b.Absent("Just arrived")
	b.Until(`document.activeElement.closest(".mail.at")?.textContent.includes("Snow forecast")`) // the next message took its place
	b.Until(`!location.search`)                                                                  // loaded again, the page does not tell it again
	n.Wait("junk", func() bool { return n.MailboxSize("admin", "Junk") == 2 })
	b.Follow("Junk")
	b.Text("You have won")
	b.Follow("You have won")
	b.Text("This message is in Junk.")
	b.Shots("mail-spam")
	b.Do("say that it is no spam", browser.Click(`.reading button[value=notjunk]`))
	b.Text("1 moved to the inbox")
	n.Wait("no junk", func() bool { return n.MailboxSize("admin", "Junk") == 1 })
	b.Key("c")
	b.Until(`document.activeElement.id === "to"`)
	b.Do("begin a letter, and leave it at once", chromedp.SendKeys(".paper", "Dear Priya"), browser.Click(".side a[data-box]"))
	b.Until(`!document.querySelector("#write") && document.activeElement !== document.body`)
	n.Wait("its draft", func() bool { return n.MailboxSize("admin", "Drafts") == 1 })

	b.Key("/")
	b.Do("search", chromedp.SetValue("#q", "from:priya window"), chromedp.SendKeys("#q", "\r"))
	b.Text("Search: from:priya window")
	b.Text("1–1 of 1")
	b.Shots("mail-search")
	b.Open("/mail/settings/filters")
	b.Shots("mail-filters")
	b.Open("/mail/settings/vacation")
	b.Shots("mail-away")
}

// Somebody sorts out an inbox of more than one page, writes as another address with a file, in two windows, and names somebody in the address book.
func TestBrowserMailAtWork(t *testing.T) {
	t.Parallel()
	n, b := mailBrowser(t)
	var many []string
	for i := range 55 {
		many = append(many, fmt.Sprintf("From: Robot <robot@far.example>\nSubject: Report %d\nMessage-ID: <report%d@far.example>\n\nAll is well.\n", i, i))
	}
	n.Put("admin", "INBOX", len(many), many...)
	b.Open("/mail")
	b.Text("1–50 of 63")
	b.Do("choose all of them", browser.Click("[data-all]"), browser.Click("[name=every]"))
	b.Shots("mail-every")
	b.Key("#")
	b.Text("63 moved to the trash")
	b.Text("All read and done")
	b.Follow("Undo")
	b.Text("63 put back")
	b.Text("1–50 of 63")
	b.Do("find the reports", chromedp.SetValue("#q", "from:robot"), chromedp.SendKeys("#q", "\r"))
	b.Text("1–50 of 55")
	b.Do("archive them", browser.Click("[data-all]"), browser.Click("[name=every]"))
	b.Key("e")
	b.Text("55 archived")
	n.Wait("the archive", func() bool { return n.MailboxSize("admin", "Archive") == 55 && n.MailboxSize("admin", "INBOX") == 9 })

	b.Open("/mail")
	b.Do("drag the first to the archive", chromedp.Evaluate[chromedp.Void](`{
		const data = new DataTransfer(), at = (e, type) => e.dispatchEvent(new DragEvent(type, { dataTransfer: data, bubbles: true, cancelable: true }));
		const row = document.querySelector(".mail"), box = [...document.querySelectorAll(".side a[data-box]")].find(a => a.textContent.includes("Archive"));
		at(row, "dragstart"); at(box, "dragover"); at(box, "drop");
	}`))
	b.Text("1 moved")
	n.Wait("it there", func() bool { return n.MailboxSize("admin", "Archive") == 56 })

	b.Key("?")
	b.Do("see the keys", chromedp.WaitVisible("dialog[open] kbd"), browser.Click("dialog[open] button"))
	b.Open("/mail/settings")
	b.Until(`!!document.querySelector(".saves")`)
	b.Do("sign as postmaster", chromedp.Evaluate[chromedp.Void](`document.querySelector("details.more").open = true`), chromedp.SetValue("textarea[name=signature]", "The administration"),
		chromedp.SetValue("details.more fieldset:last-of-type textarea", "The postmaster"),
		browser.Click(".savebar .primary"))
	b.Text("Done.")
	b.Shots("mail-signatures")
	b.Open("/mail/compose")
	b.Text("The administration")
	b.Do("write as postmaster", chromedp.Evaluate[chromedp.Void](`{ const from = document.querySelector("#from"); from.value = "postmaster@`+domain+`"; from.dispatchEvent(new Event("change", { bubbles: true })); }`))
	b.Text("The postmaster")
	b.Absent("The administration")
	file := filepath.Join(t.TempDir(), "plan of the garden.txt")
	if err := os.WriteFile(file, []byte("beans"), 0o600); err != nil {
		t.Fatal(err)
	}
	b.Do("attach", chromedp.SetValue("#to", "bob@"+domain), chromedp.SetUploadFiles("#write [name=file]", []string{file}))
	b.Text("plan of the garden")
	b.Until(`!!document.querySelector("[name=draft]").value`)
	b.Shots("mail-file")
	// The same draft is changed in another window.
	b.Do("elsewhere", chromedp.Evaluate[chromedp.Void](`(() => { const data = new FormData(document.querySelector("#write")); data.delete("file"); data.set("do", "save"); return fetch("/mail/compose", { method: "POST", body: data }); })()`, chromedp.EvalAwaitPromise))
	b.Do("go on here", chromedp.SetValue("#subject", "Garden"),
		chromedp.SendKeys(".paper", "Dear Bob"))
	b.Text("This draft was changed or sent in another window.")
	n.Wait("both drafts", func() bool { return n.MailboxSize("admin", "Drafts") == 2 })
	b.Do("send", browser.Click("button[value=send]"))
	b.Text("Sent in 10 seconds")
	n.Wait("the letter", func() bool { return n.MailboxSize("bob", "INBOX") == 1 })
	if letter := newest(n, "bob", "INBOX"); !strings.Contains(letter, "postmaster@"+domain) || !strings.Contains(letter, "Dear Bob") || !strings.Contains(letter, "The postmaster") || !strings.Contains(letter, "plan of the garden.txt") {
		t.Errorf("bob got %s", letter)
	}

	b.Open("/mail/contacts")
	b.Until(`location.pathname === "/contacts"`)
}

// A node that has lost the others says so, and shows the mail all the same. What is typed stays on the page.
func TestWebmailWithoutMajority(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3, "ann")
	n := c.Nodes[1]
	n.Put("ann", "INBOX", 0, "From: Priya <priya@studio.example>\nSubject: Window\nMessage-ID: <1@x.example>\n\nOn the south side.\n")
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	client := &http.Client{Jar: jar, Timeout: patience}
	ask := func(path string, form url.Values) (int, string) {
		t.Helper()
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+n.At("http")+path, nil)
		if form != nil {
			request, err = http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+n.At("http")+path, strings.NewReader(form.Encode()))
			request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		}
		if err != nil {
			t.Fatal(err)
		}
		response, err := client.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		if err != nil {
			t.Fatal(err)
		}
		return response.StatusCode, string(body)
	}
	if status, page := ask("/login", url.Values{"address": {"ann@" + domain}, "password": {password}}); status != http.StatusOK || !strings.Contains(page, "Inbox") {
		t.Fatalf("log in: %d %s", status, page)
	}
	c.Nodes[0].Kill()
	c.Nodes[2].Kill()
	const warning = "Nothing can be changed at the moment"
	var list string
	n.Wait("the warning", func() bool { _, list = ask("/mail", nil); return strings.Contains(list, warning) })
	at := regexp.MustCompile(`/mail/b/\d+/1\b`).FindString(list)
	if status, page := ask(at, nil); at == "" || status != http.StatusOK || !strings.Contains(page, "On the south side.") || !strings.Contains(page, warning) {
		t.Errorf("read %s: %d %s", at, status, page)
	}
	if status, page := ask("/mail/search?q=south", nil); status != http.StatusOK || !strings.Contains(page, "Window") {
		t.Errorf("search: %d %s", status, page)
	}
	status, page := ask("/mail/compose", url.Values{"do": {"send"}, "to": {"ann@" + domain}, "subject": {"Typed"}, "text": {"with great care"}})
	if status != http.StatusServiceUnavailable || !strings.Contains(page, "with great care") || !strings.Contains(page, "could not be saved") {
		t.Errorf("send: %d %s", status, page)
	}
	c.Nodes[0].Start()
	n.Wait("a majority", func() bool { _, list = ask("/mail", nil); return !strings.Contains(list, warning) })
	if status, page := ask("/mail/compose", url.Values{"do": {"send"}, "to": {"ann@" + domain}, "subject": {"Typed"}, "text": {"with great care"}}); status != http.StatusOK {
		t.Errorf("send with a majority: %d %s", status, page)
	}
}

// The same without any script.
func TestBrowserMailWithoutScript(t *testing.T) {
	t.Parallel()
	n, b := mailBrowser(t)
	b.WithoutScript()
	b.Open("/mail")
	b.Follow("Floor plan")
	b.Text("Moved it by half a metre")
	b.Follow("Reply to all")
	b.Text("Attach files")
	b.Turn("write", chromedp.SetValue("#to", "bob@"+domain), chromedp.SetValue("#text", "Without script."), browser.Click(`button[value=save]`))
	n.Wait("the draft", func() bool { return n.MailboxSize("admin", "Drafts") == 1 })
	b.Turn("send", browser.Click(`button[value=send]`))
	b.Text("Sent in 10 seconds")
	b.Follow("Undo")
	b.Text("Taken back")
	b.Turn("send again", browser.Click(`button[value=send]`))
	n.Wait("the letter", func() bool { return n.MailboxSize("bob", "INBOX") == 1 })
	b.Open("/mail")
	b.Turn("star a row", browser.Click(`.mail:nth-child(2) .star`))
	b.Text("1 starred")
	b.Turn("choose and archive", browser.Click(`(//input[@name="sel"])[1]`), browser.Click(`.acts [value=archive]`))
	b.Text("1 archived")
	n.Wait("the archive", func() bool { return n.MailboxSize("admin", "Archive") == 1 })
	b.Turn("search", chromedp.SetValue("#q", "subject:hut"), chromedp.Submit("#q"))
	b.Text("Hut is booked")
	b.Open("/mail/settings/folders")
	b.Do("make a folder", chromedp.SetValue("main form.stack [name=name]", "Projects"), browser.Click(`main button[value=create]`))
	b.Text("Projects")
}

// newest is the last message of a mailbox, without the line breaks of its encoding.
func newest(n *harness.Node, account, mailbox string) string {
	n.T.Helper()
	c := n.DialIMAP(account)
	defer c.Close()
	box, err := c.Select(mailbox, nil).Wait()
	if err != nil {
		n.T.Fatal(err)
	}
	found, err := c.Fetch(imap.SeqSetNum(box.NumMessages), &imap.FetchOptions{BodySection: []*imap.FetchItemBodySection{{}}}).Collect()
	if err != nil || len(found) != 1 {
		n.T.Fatalf("%d messages, %v", len(found), err)
	}
	return strings.ReplaceAll(string(found[0].BodySection[0].Bytes), "=\r\n", "")
}

// Messages that mean no good leak nothing: the browser asks nobody but the node, whatever is opened.
func TestBrowserHostileMail(t *testing.T) {
	t.Parallel()
	n, b := mailBrowser(t)
	names, err := filepath.Glob("../../web/mail/testdata/hostile/*.eml")
	if err != nil || len(names) < 15 {
		t.Fatalf("%d hostile messages, %v", len(names), err)
	}
	for _, name := range names {
		data, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		n.Put("admin", "Archive", 0, string(data))
	}
	large := "From: a@x.example\nSubject: large\nContent-Type: text/html\n\n<p>seen</p>" + strings.Repeat("<p style=\"color:red\">words <img src=\"https://leak.example/x\"></p>\n", 70_000)
	n.Put("admin", "Archive", 0, large)
	var mu sync.Mutex
	var strangers []string
	asked := 0
	if err := chromedp.Listen(b.Tab, func(event any) {
		sent, ok := event.(*cdpnetwork.EventRequestWillBeSent)
		if !ok {
			return
		}
		mu.Lock()
		defer mu.Unlock()
		asked++
		if url := sent.Request.URL; !strings.HasPrefix(url, b.URL+"/") && !strings.HasPrefix(url, "data:image/") && !strings.HasPrefix(url, "about:") {
			strangers = append(strangers, url)
		}
	}); err != nil {
		t.Fatal(err)
	}
	if _, err := chromedp.Call(b.Ctx, cdpnetwork.Enable, cdpnetwork.EnableParams{}); err != nil {
		t.Fatal(err)
	}
	b.Follow("Archive")
	b.Text("13-text")
	box, err := chromedp.Run(b.Ctx, chromedp.Evaluate[string]("location.pathname"))
	if err != nil {
		t.Fatal(err)
	}
	for uid := 1; uid <= len(names)+1; uid++ {
		b.Open(fmt.Sprintf("%s/%d", box, uid))
		// The frames too: when all of the page is there, what it would fetch was asked for.
		if _, err := chromedp.Run(b.Ctx, chromedp.Poll[bool]("document.readyState === 'complete'")); err != nil {
			t.Fatal(err)
		}
		if here, err := chromedp.Run(b.Ctx, chromedp.Evaluate[string]("location.pathname")); err != nil || !strings.HasPrefix(here, box) {
			t.Fatalf("message %d led to %s, %v", uid, here, err)
		}
	}
	b.Shots("mail-hostile")
	mu.Lock()
	defer mu.Unlock()
	if len(strangers) > 0 || asked < 3*len(names) {
		t.Errorf("of %d requests these went elsewhere: %q", asked, strangers)
	}
}
