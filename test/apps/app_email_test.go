package apps

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

func TestAppForwardsAndRejects(t *testing.T) {
	t.Parallel()
	w := harness.NewWorld(t)
	far, origin := w.Sink("far.example"), w.Sink("elsewhere.example")
	n, desk := harness.NewSiteNode(t, w.Flags(domain)...), "admin@"+domain
	n.Command(password, "account", "add", "bob@"+domain, "--password-stdin")
	deliver := func(subject, fields string) {
		raw := fields + "From: sender@elsewhere.example\r\nSubject: " + subject + "\r\n\r\nText\r\n"
		harness.SendAll(t, n.At("smtp"), 1, []harness.Mail{{To: desk, Raw: []byte(raw)}})
	}
	harness.SiteDeploy(n, harness.SiteFiles{"app.ts": `export default { async email(message) {
		const [verb, field] = message.headers.get('subject').split(' ')
		if (verb === 'reject') return message.setReject('We are\r\nclosed')
		for (const to of ['x@far.example', 'x@far.example', 'bob@` + domain + `']) {
			await message.forward(to, new Headers({ [field]: '7' })).catch(console.log)
		}
	} }`})
	n.Command("", "site", "set", "club", "--inbox", desk)
	deliver("forward X-Early", "")
	n.Wait("refusing all three", func() bool {
		return strings.Count(harness.AppSays(n, "site log club"), "not a permitted sender") == 3
	})
	n.Command("", "site", "set", "club", "--send-from", desk)
	deliver("forward From", "")
	deliver("forward X-Loop", "Delivered-To: "+desk+"\r\n")
	deliver("forward X-Ticket", "")
	deliver("reject list", "Precedence: bulk\r\n")
	deliver("reject forged", "Authentication-Results: mx.example; spf=fail\r\n")
	deliver("reject this", "")
	n.Wait("through with all", func() bool {
		return len(far.Got()) > 0 && len(origin.Got()) > 0 && len(n.InboxOf(desk)) == 4
	})
	harness.AppSays(n, "site log club", "only X- headers", "no bounce for message "+nthUID(n, 5), "for message "+nthUID(n, 6))
	n.Arrives("bob@"+domain, "Return-Path: <SRS0", "X-Ticket: 7")
	harness.DAVHas(t, fmt.Sprint(far.Got()), "X-Ticket: 7", "From: sender@elsewhere.example")
	harness.DAVHas(t, fmt.Sprint(origin.Got()), "We are closed", "Status: 5.7.1", "Subject: reject this")
	if all := append(far.Got(), origin.Got()...); len(all) != 2 ||
		strings.Contains(all[0].Data, "Return-Path") {
		t.Error(all)
	}
}

// nthUID returns the UID of a message in the administrator's inbox, counted from 1 like the messages that it has got.
func nthUID(n *harness.Node, nth int) string {
	first, err := strconv.Atoi(harness.Office{Node: n}.FirstUID("admin@" + domain))
	if err != nil {
		n.T.Fatal(err)
	}
	return strconv.Itoa(first + nth - 1)
}
