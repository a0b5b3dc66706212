package mail

import (
	"context"
	"errors"
	"testing"

	"trivet/internal/base/opening"
	"trivet/storage"
)

var errNoDelegates = errors.New("the delegate was not stored")

type withoutDelegates struct{ Store }

func (withoutDelegates) SetMailDelegate(context.Context, int64, int64, bool) error {
	return errNoDelegates
}

func TestFailedGrantRecordsOnlyWhatItHasOpened(t *testing.T) {
	f := newFixture(t)
	f.service.state, f.service.store = f.Store, withoutDelegates{f.Store}
	f.share(MayRead, "INBOX")
	grant, _ := GrantAt("send", f.bob.Account.Address, 0)

	ctx, log := opening.Collect(opening.KeepClosed(f.ctx, new(false)))
	f.wantError("share", f.ann.Share(ctx, grant), errNoDelegates)
	f.want("calendars that were opened", log.Opened(opening.Calendar), []string{})
	f.want("folders that were opened", len(log.Opened(opening.Folder)), len(must(f.Mailboxes(f.ctx, f.ann.Account.ID)))-1)

	f.service.store = f.Store
	f.Must(f.ann.Share(ctx, grant))
	f.want("calendars that the second try has opened", log.Opened(opening.Calendar), []string{"Calendar"})
}

// overtaken is a log in which another change comes before the next proposal.
type overtaken struct {
	*fixture
	first func()
}

func (o overtaken) Propose(ctx context.Context, data []byte) ([]byte, error) {
	o.Attach(o.Log)
	o.first()
	return o.Log.Propose(ctx, data)
}

func TestFolderThatIsWithheldDuringAGrantStaysClosed(t *testing.T) {
	f := newFixture(t)
	f.service.state = f.Store
	bob := f.bob.Account.Address
	f.Must(f.ann.Share(f.ctx, Grant{Address: bob, Rights: MayRead}))

	f.Attach(overtaken{f, func() { f.share("", "Archive") }})
	f.Must(f.ann.Share(f.ctx, Grant{Address: bob, Rights: MayEdit}))

	rights := must(f.ann.Shares(f.ctx))[0].Rights
	f.want("rights on the withheld folder", rights[f.mailbox(f.ann, "Archive")], storage.Rights(""))
	f.want("bob may edit the inbox", rights[f.mailbox(f.ann, "INBOX")].Has(MayEdit), true)
}
