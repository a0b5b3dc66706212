package sqlmail

import (
	"fmt"
	"strings"
	"testing"

	"trivet/internal/storage/removal"
	"trivet/storage"
	"trivet/storage/storagetest"
)

func (f *shop) undoRemoval(a storage.Account) {
	f.Must(storagetest.ErrorOf(removal.New(f.Engine()).Restore(f.T.Context(), a.ID, "")))
}

func TestRowsWaitWhileTheirSenderIsRemoved(t *testing.T) {
	f := newShop(t, "postgresql")
	orders, chief := f.orders.Address, f.chief.Address
	if places, err := f.People.Mentions(t.Context(), orders); !strings.Contains(fmt.Sprint(places), "shop") {
		t.Errorf("the removal would name %v, %v", places, err)
	}
	f.Must(f.RemoveAccount(t.Context(), orders))
	f.wantTrouble(true)
	f.AddAccount(orders) // another holder of the address
	f.insert("", orders, chief)
	f.want("pending pending delivered", chief)
	f.Must(f.RemoveAccount(t.Context(), orders))
	f.undoRemoval(f.orders)
	f.want("delivered delivered delivered", chief, orders, orders)
	f.wantTrouble(false)
}

func TestNobodyInheritsTheDefaultSender(t *testing.T) {
	for _, others := range [][]string{nil, {"chief@example.org"}} {
		f := newShop(t, "sqlite")
		f.connect(Send, append([]string{f.orders.Address}, others...)...)
		f.Must(f.RemoveAccount(t.Context(), f.orders.Address))
		f.wantTrouble(true)
		f.ExpireRemovals()
		f.wantTrouble(true)
		f.insert("")
		f.want("pending")
		f.connect(Send)
		f.wantTrouble(false)
	}
}

func TestReplacedSenderDoesNotReturn(t *testing.T) {
	f := newShop(t, "sqlite")
	f.Must(f.RemoveAccount(t.Context(), f.chief.Address))
	f.connect(Send, f.orders.Address)
	f.wantTrouble(false)
	f.undoRemoval(f.chief)
	if status, err := f.service.Status(t.Context(), Operator, "shop"); len(status.Senders) != 1 {
		t.Errorf("senders %q, %v", status.Senders, err)
	}
	f.Sound()
}

func TestSenderFollowsRenames(t *testing.T) {
	for _, dialect := range []string{"postgresql", "sqlite", "auto"} {
		f, ctx := newShop(t, dialect), t.Context()
		const renamed, moved = "o'sales@example.org", "o'sales@example.net"
		f.Must(storagetest.ErrorOf(f.People.RenameAccount(ctx, f.orders.Address, renamed)))
		f.run()
		f.insert(renamed, f.orders.Address)
		f.want("delivered delivered", renamed, renamed)
		f.Must(storagetest.ErrorOf(f.People.RenameDomain(ctx, "example.org", "example.net")))
		f.run()
		f.insert("Sales <"+moved+">", renamed, "orders@example.net")
		f.want("delivered delivered delivered delivered delivered", renamed, renamed, moved, moved, moved)
		before := len(f.Log.Entries)
		f.run()
		if len(f.Log.Entries) != before {
			t.Errorf("%s: an idle pass writes to the log", dialect)
		}
	}
}

func TestRowsAreHeldWhenTheOnlySenderIsReplaced(t *testing.T) {
	f := newShop(t, "sqlite")
	f.connect(Send, f.orders.Address)
	f.Must(f.RemoveAccount(t.Context(), f.orders.Address))
	f.insert("")
	f.want("pending")
	f.connect(Send, f.chief.Address)
	f.want("held")
	f.sql("UPDATE mail_outbox SET state = 'pending'")
	f.want("delivered", f.chief.Address)
}

func TestMiddleAddressOfTwoRenames(t *testing.T) {
	f := newShop(t, "postgresql")
	f.Must(storagetest.ErrorOf(f.People.RenameAccount(t.Context(), f.orders.Address, "middle@example.org")))
	f.Must(storagetest.ErrorOf(f.People.RenameAccount(t.Context(), "middle@example.org", "last@example.org")))
	f.run()
	f.insert("middle@example.org")
	f.want("delivered", "last@example.org")
}
