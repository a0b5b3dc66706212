package hosting

import (
	"fmt"
	"testing"

	"trivet/storage"
)

func TestNextHolderOfAnAddressOpensNoDeployedPage(t *testing.T) {
	const kim = "kim@example.org"
	deployment := files{"index.html": "home", "site.toml": `rule = [{allow = ["ann@example.org", "Kim@example.org", "lee@example.org"]}]`}
	f := newFixture(t, deployment)
	f.addUser(kim)
	f.get(200, www+"/", basic(kim, password))

	f.Must(f.RemoveAccount(t.Context(), kim))
	f.addUser(kim)
	f.addUser("lee@example.org") // the first holder
	f.get(403, www+"/", basic(kim, password))
	f.get(200, www+"/", basic("lee@example.org", password))
	f.get(200, www+"/", basic(f.ann.Address, password))

	if changes, err := Vacated(t.Context(), f.Store); len(changes) != 1 || fmt.Sprint(changes[0].Names) != "["+kim+"]" {
		t.Errorf("got %v (%v), want Kim for one site", changes, err)
	}

	f.deploy(deployment)
	f.get(200, www+"/", basic(kim, password))

	f.Must(f.Sites.Switch(t.Context(), f.site, storage.Production, 1, f.ann.Address)) // a rollback
	f.get(403, www+"/", basic(kim, password))
}

func TestDeploymentOfAnEarlierLevelAdmitsNoLaterHolder(t *testing.T) {
	const kim = "kim@example.org"
	f := newFixture(t, files{"index.html": "home"})
	f.SetLevel(20)
	f.addUser(kim)
	f.deploy(files{"index.html": "home", "site.toml": `rule = [{allow = ["kim@example.org"]}]`})
	f.Must(f.RemoveAccount(t.Context(), kim))
	f.addUser(kim)
	f.get(403, www+"/", basic(kim, password))

	f.SetLevel(storage.Level)
	f.Must(f.Sites.Switch(t.Context(), f.site, storage.Production, 2, f.ann.Address))
	if changes, err := Vacated(t.Context(), f.Store); len(changes) != 1 {
		t.Errorf("got %v (%v), want that Kim is still not admitted", changes, err)
	}
}

func TestNextGroupOfANameOpensNoDeployedPage(t *testing.T) {
	const kim, board = "kim@example.org", "board@example.org"
	deployment := files{"index.html": "home", "site.toml": `rule = [{allow = ["group:Board@example.org"]}]`}
	f := newFixture(t, deployment)
	f.addUser(kim)
	group := storage.Group{Address: board, Owner: kim, Members: []string{kim}}
	f.Must(f.CreateGroup(t.Context(), group)) // the first holder
	f.get(200, www+"/", basic(kim, password))

	f.Must(f.RemoveGroup(t.Context(), board))
	f.Must(f.CreateGroup(t.Context(), group))
	f.get(403, www+"/", basic(kim, password))

	if changes, err := Vacated(t.Context(), f.Store); len(changes) != 1 || fmt.Sprint(changes[0].Names) != "["+board+"]" {
		t.Errorf("got %v (%v), want the group for one site", changes, err)
	}

	f.deploy(deployment)
	f.get(200, www+"/", basic(kim, password))
}
