package mail

import "testing"

func TestListsShowTheWriterOfACorrection(t *testing.T) {
	t.Parallel()
	c := newCorrector(t)
	c.byIMAP("UID MOVE %s Junk")(c.arrives("INBOX", robotClient, "form@app.example\r\nReply-To: max@rank.example", "Hello."))

	c.Run("spam correction list ann@"+domain, `"name":"cloud.example","reply_to":"max@rank.example"`)
	c.Has(c.SQL("ann@"+domain, "SELECT name, reply_to FROM spam_correction"), `[["cloud.example","max@rank.example"]]`)
	c.web.Showing(200, "max@rank.example", sendersPage)
}
