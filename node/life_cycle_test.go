package node

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"trivet/auth"
	"trivet/backup"
	"trivet/internal/auth/oauth"
	"trivet/internal/feature"
	accountpart "trivet/internal/feature/account/part"
	assistantstate "trivet/internal/feature/assistant/state"
	correctionstate "trivet/internal/feature/correction/state"
	fetchstate "trivet/internal/feature/fetch/state"
	sqlmailstate "trivet/internal/feature/sqlmail/state"
	hookstate "trivet/internal/feature/webhook/state"
	"trivet/internal/testkit/await"
	"trivet/internal/testkit/need"
	"trivet/node/access"
	"trivet/node/backups"
	"trivet/node/control"
	"trivet/node/transfer"
	"trivet/rule"
	"trivet/storage"
	"trivet/storage/app"
	"trivet/storage/collection"
	"trivet/storage/directory"
	"trivet/storage/identity"
	"trivet/storage/site"
	"trivet/storage/storagetest"
	"trivet/web"
)

// fates says for every kind of data what a lock-out and the restore of one account must do to it.
var fates = map[string]struct{ lock, restore string }{
	"account-setting":  {"kept", "listed"},
	"account-share":    {"listed", "listed"},
	"address":          {"kept", "listed"},
	"administrator":    {"listed", "listed"},
	"app-password":     {"revoked", "listed"},
	"application-mail": {"listed", "listed"},
	"assistant":        {"revoked", "listed"},
	"auditor":          {"listed", "listed"},
	"automatic-reply":  {"listed", "listed"},
	"calendar-link":    {"revoked", "listed"},
	"collection-share": {"listed", "listed"},
	"database":         {"kept", "listed"},
	"database-grant":   {"listed", "listed"},
	"delegate":         {"listed", "listed"},
	"device":           {"listed", "listed"},
	"fetching":         {"listed", "listed"},
	"folder-share":     {"listed", "listed"},
	"forward":          {"listed", "listed"},
	"imap-url":         {"revoked", "dropped"},
	"inbox":            {"listed", "listed"},
	"invitation":       {"revoked", "listed"},
	"masked-address":   {"kept", "restored"},
	"mail-metadata":    {"kept", "listed"},
	"oauth-device":     {"revoked", "listed"},
	"outbox":           {"listed", "listed"},
	"preference":       {"kept", "restored"},
	"rule":             {"listed", "restored"},
	"saved-query":      {"kept", "restored"},
	"scheduled-mail":   {"revoked", "listed"},
	"scheduled-query":  {"listed", "restored"},
	"second-factor":    {"listed", "listed"},
	"session":          {"revoked", "dropped"},
	"sieve-script":     {"listed", "restored"},
	"sign-on-link":     {"kept", "listed"},
	"site-role":        {"listed", "listed"},
	"site-token":       {"revoked", "listed"},
	"snippet":          {"kept", "restored"},
	"listed-sender":    {"listed", "restored"},
	"spam-correction":  {"listed", "restored"},
	"spam-setting":     {"kept", "listed"},
	"suppression":      {"kept", "restored"},
	"token":            {"revoked", "listed"},
	"webhook":          {"listed", "restored"},
}

// lifeCycle is a node on which Ann has something of every kind.
type lifeCycle struct {
	*testing.T
	node *Node
	ann  storage.Account
}

const annAddress = "ann@example.org"

func (l *lifeCycle) must(errs ...error) {
	l.Helper()
	for i, err := range errs {
		if err != nil {
			l.Fatalf("step %d: %v", i, err)
		}
	}
}

// do calls an operation with a JSON object whose braces are left out. "NAME@" is in example.org.
func (l *lifeCycle) do(operation, fields string) any {
	l.Helper()
	body := "{" + strings.ReplaceAll(fields, `@"`, `@example.org"`) + "}"
	result, err := l.node.operations()[operation](l.Context(), []byte(body))
	l.must(err)
	return result
}

func (l *lifeCycle) addAccount(address string) storage.Account {
	a, err := l.node.Store.CreateAccount(l.Context(), storage.NewAccount{Address: address, Verifier: auth.NoPassword()})
	l.must(err)
	return a
}

func newLifeCycle(t *testing.T) *lifeCycle {
	need.FullRun(t)
	t.Parallel()
	n, _ := startNode(t)
	await.True(t, "the feature level", func() bool { return n.Store.Level() == storage.Level })
	l := &lifeCycle{T: t, node: n}
	l.ann = l.addAccount(annAddress)
	bob := l.addAccount("bob@example.org")
	l.addLogins()
	l.addMailSettings(bob)
	l.addDatabase()
	l.addSite()
	l.addAssistant()
	l.do("calendar.add", fmt.Sprintf(`"address":"ann@","kind":%s,"name":"Work"`, eventKind))
	l.do("calendar.publish", fmt.Sprintf(`"address":"ann@","kind":%s,"name":"Work"`, eventKind))
	l.do("calendar.share", fmt.Sprintf(`"address":"ann@","kind":%s,"name":"Work","share":%s`, eventKind, bobReads))

	l.each(func(d feature.Data) {
		if fates[d.Kind].lock == "" || !l.has(l.ann, d) {
			t.Errorf("add %s to fates, and give Ann one", d.Kind)
		}
	})
	return l
}

var (
	eventKind, _ = json.Marshal(collection.Events)
	bobReads, _  = json.Marshal(collection.Share{Grantee: "bob@example.org", Access: collection.Read})
)

func (l *lifeCycle) addLogins() {
	ctx := l.Context()
	s := l.node.Store
	id := l.ann.ID
	hash := sha256.Sum256(nil)
	l.must(
		s.CreateWebSession(ctx, hash, storage.WebSession{Account: id}, time.Hour),
		s.AddAppPassword(ctx, annAddress, "phone", "", auth.NoPassword()),
		s.AddFactor(ctx, directory.Factor{Account: id, Kind: directory.FactorTOTP, Name: "app", Secret: hash[:]}, nil),
		storagetest.ErrorOf(s.AddToken(ctx, annAddress, "script", time.Hour)),
		s.SetDevice(ctx, storage.Device{Network: netip.MustParsePrefix("127.0.1.1/32"), Account: annAddress}),
		s.SetDomainAdministrator(ctx, "example.org", annAddress, false),
		s.Archive.SetAuditor(ctx, "example.org", annAddress, false),
		storagetest.ErrorOf(s.PasswordLinks.Invite(ctx, annAddress, "", time.Now().Add(time.Hour))),
		s.Identities.SetLink(ctx, storage.IdentityLink{Address: annAddress, Kind: "oidc", Subject: "1"}),
		s.Identities.SetOpenClient(ctx, true),
	)
	session, _, err := s.WebSession(ctx, hash)
	l.must(err)
	client, err := s.Identities.Client(ctx, oauth.OpenClient)
	l.must(err, s.PutPending(ctx, directory.Pending{Hash: hash, Purpose: directory.PendingGrant, Account: id}, time.Hour))
	_, _, err = s.Identities.AddDevice(ctx, identity.Device{Account: id, Name: "laptop", Registration: client.ID}, hash, session.ID)
	l.must(err)
}

func (l *lifeCycle) addMailSettings(bob storage.Account) {
	ctx := l.Context()
	s := l.node.Store
	id := l.ann.ID
	inbox, err := s.Mailbox(ctx, id, "INBOX")
	l.must(err,
		s.SetQuota(ctx, annAddress, 1<<30, 0),
		storagetest.ErrorOf(s.Masks.Add(ctx, l.ann, "shoes", 1)),
		s.SetForward(ctx, storage.Forward{Address: annAddress, Targets: []string{bob.Address}}),
		s.SetVacation(ctx, storage.Vacation{Address: annAddress, Text: "Away"}),
		s.SetRules(ctx, id, []rule.Rule{{Name: "large", If: rule.Condition{Test: rule.Over, Size: 1},
			Then: []rule.Action{{Do: rule.FileInto, Mailbox: inbox.ID}}}}),
		s.ShareAccount(ctx, id, "admin@example.org", "lr"),
		s.SetRights(ctx, inbox.ID, bob.Address, 0, "lr"),
		s.SetMailDelegate(ctx, id, bob.ID, true),
		storagetest.ErrorOf(s.MakeURLKey(ctx, id, inbox.ID, false)),
		s.Annotate(ctx, id, id, []storage.Annotation{{Entry: "/private/comment", Value: []byte("x")}}),
		s.SetPreference(ctx, id, "mail.signature", "Ann"),
		s.SetSnippet(ctx, storage.Snippet{Account: id, Kind: "template", Name: "thanks", HTML: "Thanks"}),
		s.SetSpamChoice(ctx, storage.SpamChoice{Account: id, Digest: true}),
		s.Corrections.Add(ctx, id, []correctionstate.Correction{{Address: "eve@example.net",
			Origin: correctionstate.Origin{Kind: correctionstate.Author, Name: "example.net"}, Cause: correctionstate.Junk}}),
		s.Corrections.SetRule(ctx, correctionstate.Rule{Scope: annAddress, Sender: "example.net", Action: correctionstate.Block}),
		s.Sieve.Put(ctx, id, "main", "keep;"),
		storagetest.ErrorOf(s.Fetching.Save(ctx, fetchstate.Source{Ref: fetchstate.Ref{Account: id},
			Server: "imaps://old.invalid", User: "ann", Minutes: 60, Paused: true})),
		s.Webhooks.Add(ctx, hookstate.Settings{Key: hookstate.Key{Account: id}, Name: "crm",
			URL: "https://crm.invalid/", Secrets: []string{"whsec_a"}, Events: []string{hookstate.MailBounced}}),
		s.SQLMail.Schedule(ctx, sqlmailstate.Scheduled{Token: "t", Trace: "t", Account: id,
			Due: time.Now().Add(time.Hour).UnixMilli(), Request: "{}"}),
	)
	l.do("group.add", `"address":"team@","owner":"admin@","senders":"members","members":["ann@","admin@"]`)
	l.do("sieve.activate", `"address":"ann@","name":"main"`)
	l.do("suppression.add", `"address":"ann@","recipient":"pat@example.net"`)
}

func (l *lifeCycle) addDatabase() {
	l.do("database.create", `"name":"shop","owner":"admin@"`)
	l.do("database.grant", `"name":"shop","address":"ann@","privilege":"own"`)
	l.do("database.grant", `"name":"shop","address":"bob@","privilege":"read"`)
	l.do("database.outbox", `"name":"shop","send_from":["ann@"]`)
	l.do("database.inbox", `"name":"shop","address":"ann@"`)
	l.do("schedule.set", `"address":"ann@","database":"shop","name":"sum","sql":"SELECT 1","cron":"0 7 29 2 *","to":["bob@"]`)
}

func (l *lifeCycle) addAssistant() {
	ctx := l.Context()
	s := l.node.Store.Assistants
	l.must(s.Allow(ctx))

	id, _, err := s.AddToken(ctx, l.ann.ID, "helper", "mcp mcp:mail")
	l.must(err, s.Record(ctx, assistantstate.Call{Account: l.ann.ID, Assistant: id, Tool: "query"}))
}

func (l *lifeCycle) addSite() {
	ctx := l.Context()
	s := l.node.Store
	l.must(s.Sites.Create(ctx, "club", []string{"club.example.org"}, ""))
	catalogue, err := s.Sites.Catalogue(ctx)
	l.must(err)
	id := catalogue.Sites[0].ID
	l.must(
		s.Sites.Grant(ctx, id, annAddress, storage.SiteDeployer),
		storagetest.ErrorOf(s.Sites.AddToken(ctx, id, site.Token{Name: "ci", Account: l.ann.ID})),
		s.Apps.Change(ctx, app.Change{Of: app.Environment{Site: id, Name: "production"},
			Senders: &map[string]int64{annAddress: l.ann.ID}}),
	)
}

// each calls check for every kind of data of every feature.
func (l *lifeCycle) each(check func(feature.Data)) {
	for _, f := range l.node.features {
		for _, d := range f.Data {
			if d.Kind != "" {
				check(d)
			}
		}
	}
}

func (l *lifeCycle) has(a storage.Account, d feature.Data) bool {
	if fates[d.Kind].restore == "dropped" { // it has no list
		d.List = feature.Select("SELECT 1 FROM " + strings.Fields(d.Tables)[0] + " WHERE account_id = ?")
	}
	items, err := d.List(l.Context(), l.node.Store, a)
	l.must(err)
	return len(items) > 0
}

// expect checks which kinds of data an account has.
func (l *lifeCycle) expect(a storage.Account, want func(feature.Data) bool) {
	l.Helper()
	l.each(func(d feature.Data) {
		if got := l.has(a, d); got != want(d) {
			l.Errorf("%s (%d) has a %s: %v, want %v", a.Address, a.ID, d.Kind, got, !got)
		}
	})
}

func everything(feature.Data) bool { return true }
func nothing(feature.Data) bool    { return false }

func TestEveryFeatureAtLockOut(t *testing.T) {
	l := newLifeCycle(t)
	locked := l.do("account.lock", `"name":"ann@"`).(access.Locked)
	l.expect(l.ann, func(d feature.Data) bool { return fates[d.Kind].lock != "revoked" })

	l.each(func(d feature.Data) {
		listed := slices.ContainsFunc(locked.Review, func(left access.Leftover) bool { return left.Kind == d.Kind })
		if listed != (fates[d.Kind].lock == "listed") {
			t.Errorf("%s is listed: %v, want %v", d.Kind, listed, !listed)
		}
		if key := "lock.kind-" + d.Kind; listed && strings.Contains(new(web.Visit).T(key), key) {
			t.Errorf("the message %s is missing", key)
		}
	})

	if !slices.Contains(locked.Review, access.Leftover{Kind: "outbox", Name: "shop", Detail: annAddress + ": paused"}) {
		t.Errorf("the outbox is not paused: %v", locked.Review)
	}
}

// unviewed gives the reasons why a lock-out lists some kinds that the view of an account does not.
var unviewed = map[string]string{
	"second-factor":   "it is shown with the credentials",
	"listed-sender":   "it gives nobody mail or access",
	"spam-correction": "the same",
}

func (l *lifeCycle) entries() []accountpart.Entry {
	return l.do("account.show", `"name":"ann@","details":true`).(accountpart.View).Entries
}

// addViewed gives Ann what only the view of an account shows.
func (l *lifeCycle) addViewed() {
	l.do("alias.add", `"address":"sales@","targets":["ann@","bob@"]`)
	l.do("alias.add", `"address":"office@","targets":["sales@"]`)
	l.do("domain.set", `"name":"example.org","catch_all":"ann@"`)
	l.do("forward.set", `"address":"admin@","targets":["ann@","x@example.net"],"keep":true`)
	l.do("account.access.add", `"address":"bob@","colleague":"ann@","level":"send"`)
	l.do("database.create", `"name":"own","owner":"ann@"`)

	catalogue, err := l.node.Store.Sites.Catalogue(l.Context())
	l.must(err, l.node.Store.Apps.Change(l.Context(), app.Change{
		Of: app.Environment{Site: catalogue.Sites[0].ID, Name: "production"}, Inboxes: &[]app.Cursor{{Account: l.ann.ID}}}))
}

func TestEveryFeatureInTheView(t *testing.T) {
	l := newLifeCycle(t)
	l.addViewed()
	bob, err := l.node.Store.AccountByAddress(t.Context(), "bob@example.org")
	l.must(err, l.node.Store.SetRules(t.Context(), bob.ID, []rule.Rule{{If: rule.Condition{Test: rule.Over, Size: 1},
		Then: []rule.Action{{Do: rule.Forward, Value: "sales@example.org"}}}}))
	entries := l.entries()

	l.each(func(d feature.Data) {
		if fates[d.Kind].lock == "listed" && (d.Views == nil) == (unviewed[d.Kind] == "") {
			t.Errorf("give %s either Views or a reason in unviewed", d.Kind)
		}

		for _, v := range d.Views {
			kind := cmp.Or(v.Kind, d.Kind)
			if !slices.ContainsFunc(entries, func(e accountpart.Entry) bool { return e.Kind == kind }) {
				t.Errorf("the view has no %s: %v", kind, entries)
			}
			if key := "lock.kind-" + kind; strings.Contains(new(web.Visit).T(key), key) {
				t.Errorf("the message %s is missing", key)
			}
		}
	})

	for _, e := range entries {
		if e.ID != "" {
			l.do("account.entry.remove", `"address":"ann@","id":"`+e.ID+`"`)
		}
	}
	if got, want := fmt.Sprint(l.entries()), "[database own]"; got != want {
		t.Errorf("after removing each line: %s, want %s", got, want)
	}
}

// forwards returns the rows of forward.list, and checks that they are those of Ann's view.
func (l *lifeCycle) forwards() (rows []string) {
	all, err := accountpart.Forwards(l.Context(), l.node.Store, annAddress)
	l.must(err)
	for _, f := range all {
		rows = append(rows, f.Kind+" "+f.Name)
	}

	viewed := slices.DeleteFunc(l.entries(), func(e accountpart.Entry) bool { return !e.Forwards || e.Suspended })
	if len(viewed) != len(rows) {
		l.Errorf("the list has %q, but the view %v", rows, viewed)
	}
	return rows
}

func TestLockOutSuspendsForwarding(t *testing.T) {
	l := newLifeCycle(t)
	ctx := t.Context()
	s := l.node.Store
	l.must(
		s.Sieve.Put(ctx, l.ann.ID, "hidden", `require "variables"; set "to" "thief@example.net"; REDIRECT "${to}";`),
		s.Sieve.Put(ctx, l.ann.ID, "main", `require "include"; include "hidden";`),
		s.SetRules(ctx, l.ann.ID, []rule.Rule{{If: rule.Condition{Test: rule.Over, Size: 1},
			Then: []rule.Action{{Do: rule.Forward, Value: "thief@example.net"}}}}),
	)
	if got := l.forwards(); len(got) != 6 {
		t.Errorf("before the lock-out: %v, want 6 entries", got)
	}

	l.do("account.lock", `"name":"ann@"`)
	if got, want := fmt.Sprint(l.forwards()), "[inbox shop]"; got != want {
		t.Errorf("after the lock-out: %s, want %s", got, want)
	}
}

func TestEveryFeatureAtRename(t *testing.T) {
	l := newLifeCycle(t)
	l.do("account.rename", `"name":"ann@","to":"anna@"`)
	l.ann.Address = "anna@example.org"
	l.expect(l.ann, everything)
	l.do("alias.remove", `"name":"ann@"`)
	l.expect(l.addAccount(annAddress), nothing)
}

func TestEveryFeatureAtRemovalAndUndo(t *testing.T) {
	l := newLifeCycle(t)
	l.do("account.disable", `"address":"bob@","disabled":true`) // or Ann's calendar would pass to him
	l.do("account.remove", `"name":"ann@"`)
	l.do("account.restore", `"name":"ann@"`)
	l.expect(l.ann, func(d feature.Data) bool { return d.Removal == feature.Undoable })
}

func TestEveryFeatureAtReuseOfTheName(t *testing.T) {
	l := newLifeCycle(t)
	l.do("account.remove", `"name":"ann@"`)
	l.expect(l.addAccount(annAddress), nothing)
}

func TestEveryFeatureAtErasure(t *testing.T) {
	l := newLifeCycle(t)
	l.do("account.erase", `"account":"ann@"`)
	l.expect(l.ann, nothing)
	left, err := l.node.Store.Erasures.AccountData(t.Context(), l.ann.ID)
	delete(left.Tables, "vacated_name") // a hash, which keeps the next holder from reading old logs

	if err != nil || len(left.Tables)+len(left.Files) > 0 {
		t.Errorf("left: %v, %v, want no rows or files", left, err)
	}
}

type silentRestore struct{ transfer.Silent }

func (silentRestore) Restoring(int64, int64) {}

// backUp returns a function that restores Ann from a new backup, and returns the notes.
func (l *lifeCycle) backUp() func(to string) string {
	repository, err := backups.Open(l.TempDir(), &backup.Access{}, backup.Keys{})
	l.must(err)
	job := backups.Job{State: backups.ControlState{Client: control.NewClient(l.node.Dir)}, Repository: repository,
		Progress: func(backup.Progress, int64) {}, Warn: l.Logf,
		Finished: func(context.Context, backup.Backup) error { return nil }}
	l.must(storagetest.ErrorOf(job.Run(l.Context())))

	return func(to string) string {
		part := backups.Part{Account: annAddress, To: to, Missing: true, Dir: l.node.Dir,
			Repository: repository, Progress: silentRestore{}}
		result, err := part.RestoreAccount(l.Context())
		l.must(err)
		return strings.Join(result.Notes, "\n")
	}
}

func TestEveryFeatureAtRestore(t *testing.T) {
	l := newLifeCycle(t)
	restore := l.backUp()
	l.do("account.rename", `"name":"bob@","to":"rob@"`)
	if notes := restore(""); notes != "" {
		t.Errorf("nothing was lost, but:\n%s", notes)
	}
	l.do("account.remove", `"name":"ann@"`)
	ann := l.addAccount(annAddress)
	notes := restore(annAddress)
	l.expect(ann, func(d feature.Data) bool { return fates[d.Kind].restore == "restored" })
	l.each(func(d feature.Data) {
		if strings.Contains("\n"+notes, "\n"+d.Kind+" ") == (fates[d.Kind].restore == "dropped") {
			t.Errorf("the notes are wrong about %s:\n%s", d.Kind, notes)
		}
	})
	if again := restore(annAddress); strings.Count(again, "restored") != strings.Count(again, "not restored") {
		t.Errorf("restored twice:\n%s\nwant nothing restored the second time", again)
	}

	ctx := t.Context()
	s := l.node.Store
	if h, err := s.Webhooks.Named(ctx, ann.ID, "crm"); err != nil || !h.Paused || h.Secrets[0] != "whsec_a" {
		t.Errorf("webhook: %+v, %v, want it paused, with its secret", h, err)
	}
	if q, err := s.Schedules.List(ctx, ann.ID); len(q) != 1 || q[0].Due != 0 || q[0].To[0] != "rob@example.org" {
		t.Errorf("schedules: %+v, %v, want one to rob@example.org that is not due", q, err)
	}
	if rules, err := s.Rules(ctx, ann.ID); len(rules) != 1 || !rules[0].Disabled {
		t.Errorf("rules: %+v, %v, want one disabled rule", rules, err)
	}
	if script, err := s.Sieve.Get(ctx, ann.ID, "main"); err != nil || script.Active {
		t.Errorf("script: %+v, %v, want it inactive", script, err)
	}
}

func TestRestoreGivesNothingToNamesakes(t *testing.T) {
	l := newLifeCycle(t)
	restore := l.backUp()
	l.do("database.drop", `"name":"shop"`)
	l.do("database.create", `"name":"shop","owner":"admin@"`)
	l.do("account.remove", `"name":"bob@"`)
	l.addAccount("bob@example.org")
	l.must(l.node.Store.SetPreference(t.Context(), l.ann.ID, "mail.signature", "New"))

	notes := restore("") + restore("admin@example.org")
	for _, want := range []string{
		`saved-query "shop: sum": not restored: its database no longer exists`,
		`scheduled-query "shop: sum" (a removed account): not restored`,
		`"mail.signature": not restored: the account has another version`,
		`"mail.signature": not restored: it is personal`,
		`not restored: its URL and secret are another person's`,
	} {
		if !strings.Contains(notes, want) {
			t.Errorf("no %q in:\n%s", want, notes)
		}
	}
}

// loginBound has the kinds that end at a departure only because a disabled account cannot send.
var loginBound = []string{"application-mail", "delegate", "device", "outbox"}

func TestEveryFeatureAtDeparture(t *testing.T) {
	l := newLifeCycle(t)
	successor := l.addAccount("heir@example.org")
	l.do("database.create", `"name":"own","owner":"ann@"`)
	l.do("group.add", `"address":"desk@","owner":"admin@","senders":"members","members":["ann@"]`)
	catalogue, err := l.node.Store.Sites.Catalogue(t.Context())
	l.must(err, l.node.Store.Sites.Grant(t.Context(), catalogue.Sites[0].ID, annAddress, storage.SiteOwner))
	l.do("calendar.add", `"address":"ann@","kind":1,"name":"Team"`)
	for _, reader := range []string{"heir@", "bob@"} { // with no_access, only what the successor reads passes on
		l.do("calendar.share", `"address":"ann@","kind":1,"name":"Team","share":{"Grantee":"`+reader+`","Access":1}`)
	}

	result := l.do("account.offboard", `"address":"ann@","successor":"heir@","no_forward":true,"no_access":true`).(accountpart.Offboarded)
	for _, d := range slices.Concat(result.Effects, result.Fed) {
		if strings.Contains(d.String(), "lock.kind") {
			t.Errorf("the message lock.kind-%s is missing", d.Kind)
		}
	}

	l.each(func(d feature.Data) {
		kept, keptErr := d.List(t.Context(), l.node.Store, result.Account)
		got, err := d.List(t.Context(), l.node.Store, successor)
		l.must(keptErr, err)
		works := slices.ContainsFunc(kept, func(i feature.Item) bool { return !i.Suspended })

		switch {
		case d.Departure == feature.Passes && len(got) == 0:
			t.Errorf("%s does not pass to the successor", d.Kind)
		case d.Departure == feature.Ends && works && !slices.Contains(loginBound, d.Kind):
			t.Errorf("%s does not end: %v", d.Kind, kept)
		case d.Departure == feature.Stays && len(kept) == 0:
			t.Errorf("%s does not stay", d.Kind)
		}
	})
}
