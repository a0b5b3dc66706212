package compat

import "trivet/test/internal/harness"

const (
	storedBoss = "boss@" + domain
	storedAide = "aide@" + domain
)

// storeAccess leaves a withheld folder, a delegate with only the default calendar, and one without any.
func storeAccess(n *harness.Node) {
	o := harness.Office{Node: n}
	o.Run("account add " + storedBoss + " --password-stdin")
	o.Run("account add " + storedAide + " --password-stdin")
	o.Run("account access add " + storedBoss + " " + storedAide + " send --keep-closed=false")
	o.IMAP(storedBoss, password, "CREATE Salaries", "DELETEACL Salaries "+storedAide)

	o.Run("account access add " + storedBoss + " " + storedAide + " send --keep-closed")
	o.Run("account access add " + storedBoss + " heir@" + domain + " send --keep-closed")
	o.Run("calendar add " + storedBoss + " Family")
	o.Run("calendar set " + storedBoss + " Family --invitations --keep-closed")
}

func findAccess(n *harness.Node) {
	o := harness.Office{Node: n}
	o.Has(o.IMAP(storedAide, password, `LIST "" *`), storedBoss+"/INBOX", "!Salaries")
	o.Run("calendar list "+storedBoss, `"shares":{"`+storedAide+`":"write"}`, `"shares":{},"published":false,"subscribed":false,"invitations":true`)
}
