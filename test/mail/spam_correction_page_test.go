package mail

import (
	"testing"

	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

func TestCorrectionsPage(t *testing.T) {
	t.Parallel()
	c := newCorrector(t)
	c.byIMAP("UID MOVE %s INBOX")(c.arrives("Junk", robotClient, "reports@app.example", listedLink))
	c.byIMAP("UID MOVE %s Junk")(c.arrives("INBOX", forgerClient, "offers@app.example", "Hello."))
	b := browser.New(t, c.Node)
	b.Open(sendersPage)
	b.LogIn("ann@"+domain, harness.Password)
	b.Text("from the network 127.0.8.0/24")
	b.Shots("corrections")
	b.Do("undo", browser.Click(`button[value="offers@app.example"]`))
	b.Gone("offers@app.example")
	b.Text("reports@app.example")
}
