package sql

import "trivet/storage/engine"

// These functions let other packages change the catalogue within their own commands.

// CatalogueChanged is the topic of databases, grants and tokens.
const CatalogueChanged = catalogueChanged

// Create makes a database from the result of database.Image, and returns its id. With owner 0 it
// belongs to no account.
func Create(t *engine.Tx, name string, owner, quota int64, image []byte) (int64, error) {
	t.Changes(catalogueChanged)
	return insertDatabase(t, createDatabase{Name: name, Quota: quota, Image: image}, owner)
}

// Grant sets what an account may do with a database.
func Grant(t *engine.Tx, name, address string, may Privilege) error {
	t.Changes(catalogueChanged)
	_, err := applyGrantDatabase(t, grantDatabase{name, address, uint8(may)})
	return err
}

// Drop drops a database, which can be restored for [DropKeeps].
func Drop(t *engine.Tx, name string) error {
	t.Changes(catalogueChanged)
	_, err := applyDropDatabase(t, dropDatabase{name})
	return err
}
