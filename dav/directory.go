package dav

import (
	"trivet/dav/wire"
	"trivet/groupware"
	"trivet/storage"
)

// directory returns the domain's directory if the home has it.
func (r *request) directory(home resource) (found []resource, err error) {
	if !home.cards {
		return nil, nil
	}
	res := home.child(classCollection, groupware.DirectorySlug)
	res.in, err = r.user.Collection(r.ctx, groupware.DirectoryID)
	if storage.KindOf(err) == storage.KindNotFound {
		return nil, nil
	}
	return []resource{res}, err
}

// addDirectory adds the directory's properties.
func addDirectory(p properties, c groupware.Collection) {
	addAddressBook(p)
	p.set("D:sync-token", wire.Text(c.Token()))
	p.set("D:displayname", wire.Text(c.Name()))
	p.set("CS:getctag", wire.Text(c.Token()))
}
