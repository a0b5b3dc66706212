package site

import (
	"trivet/storage/directory"
	"trivet/storage/engine"
)

// ownedFiles selects the files currently served by the sites that an account owns.
const ownedFiles = `SELECT 'sites/' || s.name || '/' || e.environment || '/' || ltrim(f.path, '/'),
	f.message_id FROM site_role r JOIN site s ON s.id = r.site_id
	JOIN (SELECT site_id, environment, number, max(id) FROM site_release GROUP BY 1, 2) e
	ON e.site_id = s.id JOIN site_deployment d ON d.site_id = s.id AND d.number = e.number
	JOIN site_file f ON f.deployment_id = d.id WHERE r.account_id = ? AND r.role = 'owner'`

// refuseOnlyOwner prevents erasing an account that is the only owner of a site.
func refuseOnlyOwner(t *engine.Tx, e directory.Erasing) error {
	return t.RefuseIf(engine.Fail("erase "+e.Address, engine.KindInvalid,
		"it is the only owner of a site; remove the site or add an owner, see 'trivet site list'"),
		`SELECT 1 FROM site_role WHERE role = 'owner' GROUP BY site_id
		HAVING count(*) = 1 AND min(account_id) = ?`, e.Account)
}

func eraseAuthor(t *engine.Tx, e directory.Erased) error {
	return t.ExecAll([]string{"UPDATE site_deployment SET author = 'erased' WHERE author = ?1",
		"UPDATE site_release SET author = 'erased' WHERE author = ?1"}, e.Address)
}

// From heldSiteLevel on, a legal hold prevents the removal of a site.
const heldSiteLevel = 7

// refuseHeld prevents removing a site whose owner is under a legal hold.
func refuseHeld(t *engine.Tx, site Removed) error {
	if t.Level < heldSiteLevel {
		return nil
	}
	return t.RefuseIf(engine.Fail("remove the site", engine.KindDenied,
		"an owner is under a legal hold; see 'trivet archive list'"),
		"SELECT 1 FROM site_role JOIN legal_hold USING (account_id) WHERE site_id = ? AND role = ?",
		site.ID, Owner)
}
