package test

import (
	"fmt"
	"strings"
	"testing"
)

func TestAppForwardsAndRejects(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	far, origin := w.sink("far.example"), w.sink("elsewhere.example")
	n, desk := newSiteNode(t, w.flags(domain)...), "admin@"+domain
	n.command(password, "account", "add", "bob@"+domain, "--password-stdin")
	deliver := func(subject, fields string) {
		raw := fields + "From: sender@elsewhere.example\r\nSubject: " + subject + "\r\n\r\nText\r\n"
		sendAll(t, n.at("smtp"), 1, []mail{{to: desk, raw: []byte(raw)}})
	}
	siteDeploy(n, siteFiles{"app.ts": `export default { async email(message) {
		const [verb, field] = message.headers.get('subject').split(' ')
		if (verb === 'reject') return message.setReject('We are\r\nclosed')
		for (const to of ['x@far.example', 'x@far.example', 'bob@` + domain + `']) {
			await message.forward(to, new Headers({ [field]: '7' })).catch(console.log)
		}
	} }`})
	n.command("", "site", "set", "club", "--inbox", desk)
	deliver("forward X-Early", "")
	n.wait("refusing all three", func() bool {
		return strings.Count(appSays(n, "site log club"), "not a permitted sender") == 3
	})
	n.command("", "site", "set", "club", "--send-from", desk)
	deliver("forward From", "")
	deliver("forward X-Loop", "Delivered-To: "+desk+"\r\n")
	deliver("forward X-Ticket", "")
	deliver("reject list", "Precedence: bulk\r\n")
	deliver("reject forged", "Authentication-Results: mx.example; spf=fail\r\n")
	deliver("reject this", "")
	n.wait("through with all", func() bool {
		return len(far.got()) > 0 && len(origin.got()) > 0 && len(n.inboxOf(desk)) == 4
	})
	appSays(n, "site log club", "only X- headers", "no bounce for message 5", "for message 6")
	n.arrives("bob@"+domain, "Return-Path: <SRS0", "X-Ticket: 7")
	davHas(t, fmt.Sprint(far.got()), "X-Ticket: 7", "From: sender@elsewhere.example")
	davHas(t, fmt.Sprint(origin.got()), "We are closed", "Status: 5.7.1", "Subject: reject this")
	if all := append(far.got(), origin.got()...); len(all) != 2 ||
		strings.Contains(all[0].data, "Return-Path") {
		t.Error(all)
	}
}
