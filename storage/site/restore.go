package site

import (
	"zombiezen.com/go/sqlite"

	"trivet/internal/storage/removal"
	"trivet/storage/database"
	"trivet/storage/engine"
	"trivet/storage/sql"
)

// recordRemoval calls remove, and keeps the site for a restore.
func recordRemoval(t *engine.Tx, id int64, remove func() error) error {
	s := removal.Subject{Kind: removal.Site, ID: id}
	_, err := t.DB.Row("SELECT name FROM site WHERE id = ?",
		func(st *sqlite.Stmt) { s.Name = st.ColumnText(0) }, id)
	if err != nil {
		return err
	}
	owners, err := t.DB.Integers(siteOwners, id)
	if err != nil {
		return err
	}
	removed, err := removal.Deleted(t, "site_role")
	if err != nil {
		return err
	}
	for _, c := range removed {
		if c.Before.Int("site_id") == id && Role(c.Before.Text("role")) == Owner {
			owners = append(owners, c.Before.Int("account_id"))
		}
	}
	return removal.Record(t, s, remove, owners...)
}

// dropDeployments deletes a site's deployments, or leaves them to [Store.collect] if the removal is
// final.
func dropDeployments(t *engine.Tx, site int64) error {
	if t.Level < removal.Level {
		_, err := t.DB.Exec("UPDATE site_deployment SET site_id = 0, created = 0 WHERE site_id = ?", site)
		return err
	}
	ids, err := t.DB.Integers("SELECT id FROM site_deployment WHERE site_id = ? ORDER BY id", site)
	for _, id := range ids {
		if err == nil {
			err = t.DeleteRows("deployment_id", id, "site_file")
		}
	}
	if err != nil {
		return err
	}
	return t.DeleteRows("site_id", site, "site_deployment")
}

// prepareRestore refuses to restore a site if one of its host names or database names is taken.
func prepareRestore(t *engine.Tx, r *removal.Restoring) error {
	t.Changes(Changed)
	t.Changes(sql.CatalogueChanged)
	if taken, err := t.DB.Row("SELECT 1 FROM site WHERE name = ?", nil, r.Name); taken || err != nil {
		return err // the restore is refused for the site's own name
	}
	for _, c := range r.Deleted("site_host") {
		host := c.Before.Text("name")
		err := t.RefuseIf(r.Refuse(engine.KindExists, "another site has the host name "+host+
			"; change that with 'trivet site configure'"), "SELECT 1 FROM site_host WHERE name = ?", host)
		if err != nil {
			return err
		}
	}
	for _, c := range r.Changes {
		var err error
		name := c.Before.Text("name")
		switch c.Table {
		case "site_environment":
			err = prepareEnvironment(t, r, c)
		case "database":
			err = t.RefuseIf(r.Refuse(engine.KindExists, "another database is named "+name+
				"; first run 'trivet database restore "+name+" --as NEW-NAME'"),
				`SELECT 1 FROM database own JOIN database other ON other.name = own.name
				WHERE own.id = ? AND own.dropped AND other.dropped = 0`, c.Before.Int("id"))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// prepareEnvironment detaches a database that has been purged or has passed to another site.
func prepareEnvironment(t *engine.Tx, r *removal.Restoring, c *removal.Change) error {
	own, had := c.Parents["database_id"]
	free, err := t.DB.Row(`SELECT 1 FROM database WHERE id = ?
		AND id NOT IN (SELECT database_id FROM site_environment)`, nil, own.ID)
	if had && !free {
		c.SetParent("database_id", 0)
		r.Missing = append(r.Missing, "database of "+c.Before.Text("name")+
			": it has been deleted permanently, or another site uses it")
	}
	return err
}

// grantToRestored gives a restored account the databases that its sites have got in the meantime.
func grantToRestored(t *engine.Tx, r removal.Restored) error {
	_, err := t.DB.Exec(`INSERT OR IGNORE INTO database_grant SELECT d.id, account_id, ?
		FROM site_role JOIN site_environment USING (site_id) JOIN database d ON d.id = database_id
		WHERE account_id = ? AND role = ? AND d.created > ?`,
		int(database.PrivilegeOwn), r.ID, Owner, r.At)
	return err
}
