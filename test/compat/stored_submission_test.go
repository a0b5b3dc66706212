package compat

import (
	"strings"

	"trivet/test/internal/harness"
)

// storeSubmission stores a submission with its origin and a read receipt, and a kept draft.
func storeSubmission(n *harness.Node) {
	c := storedJMAP(n)
	c.Call(`Mailbox/set {"accountId": "{{me}}", "create": {"m": {"name": "Twelve"}}}`).Want(`{"created": {"m": {"id": "{{box}}"}}}`)
	c.Call(`Identity/get {"accountId": "{{me}}"}`).Want(`{"list": [{"id": "{{identity}}", "email": "{{address}}"}]}`)
	c.Call(`Email/set {"accountId": "{{me}}", "create": {"d": {"mailboxIds": {"{{box}}": true}, "keywords": {"$draft": true}}}}`).
		Want(`{"created": {"d": {"id": "{{draft}}", "blobId": "{{blob}}"}}}`)
	c.Calls(`Email/set {"accountId": "{{me}}", "destroy": ["{{draft}}"], "create": {"d": {"mailboxIds": {"{{box}}": true},
		"messageId": ["twelve@x"], "to": [{"email": "{{address}}"}], "attachments": [{"blobId": "{{blob}}"}]}}}`,
		`EmailSubmission/set {"accountId": "{{me}}", "create": {"s": {"identityId": "{{identity}}", "emailId": "#d"}}}`).
		Want(`["*", ["*", {"notCreated": null}, "*"]]`)
	receipt := "From: x@example.net|Content-Type: multipart/report; boundary=b||--b|Content-Type: message/disposition-notification||" +
		"Original-Message-ID: <twelve@x>|Disposition: manual-action/MDN-sent-manually; displayed|--b--|"
	if err := n.Inbound("", c.Vars["address"], []byte(strings.ReplaceAll(receipt, "|", "\r\n"))); err != nil {
		n.T.Fatal(err)
	}
	harness.WantAll(n.T, c.Call(`EmailSubmission/get {"accountId": "{{me}}"}`).Body, `"displayed":"yes"`)
}

// findSubmission finds the email. The other records expire, and verification covers them until then.
func findSubmission(n *harness.Node) {
	c := storedJMAP(n)
	c.Call(`Mailbox/query {"accountId": "{{me}}", "filter": {"name": "Twelve"}}`).Want(`{"ids": ["{{box}}"]}`)
	c.Call(`Email/query {"accountId": "{{me}}", "filter": {"inMailbox": "{{box}}"}}`).Want(`{"ids": ["*"]}`)
	c.Call(`EmailSubmission/get {"accountId": "{{me}}"}`).Want(`{"list": "*"}`)
}
