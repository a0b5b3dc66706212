package node

import (
	"encoding/base64"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"trivet/internal/feature"
	"trivet/internal/testkit/await"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/storage/engine"
	"trivet/storage/storagetest"
)

// office is a node whose only administrator is logged in. In all texts, "NAME@" is in example.org.
type office struct {
	*testing.T
	node   *Node
	client *http.Client
}

func newOffice(t *testing.T, users ...string) office {
	t.Parallel()
	n, _ := startNode(t, func(s *config.Settings) { s.Queue.Connections = 0 })
	jar, _ := cookiejar.New(nil) // fails only for its options

	o := office{t, n, &http.Client{Jar: jar}}
	o.post("/login", "address=admin@&password=correct horse")
	for _, user := range users {
		o.post("/admin/accounts", "do=account-add&password=correct horse&address="+user)
	}
	return o
}

var bareDomain = regexp.MustCompile(`@($|[^\w])`)

func inDomain(text string) string { return bareDomain.ReplaceAllString(text, "@example.org$1") }

func (o office) url(path string) string {
	return "http://" + o.node.Listeners[config.ListenHTTP].Addr().String() + inDomain(path)
}

func (o office) get(path string) string {
	o.Helper()
	return o.read(o.client.Get(o.url(path)))
}

// post sends fields, which are not escaped.
func (o office) post(path, fields string) string {
	o.Helper()
	form := url.Values{}
	for field := range strings.SplitSeq(inDomain(fields), "&") {
		name, value, _ := strings.Cut(field, "=")
		form.Add(name, value)
	}
	return o.read(o.client.PostForm(o.url(path), form))
}

func (o office) read(response *http.Response, err error) string {
	o.Helper()
	if err != nil {
		o.Fatal(err)
	}
	defer response.Body.Close()

	page, err := io.ReadAll(response.Body)
	if err != nil {
		o.Fatal(err)
	}
	return response.Status + "\n" + html.UnescapeString(string(page))
}

// command calls an operation as the command line does, with a JSON object whose braces are left out.
func (o office) command(operation, fields string) error {
	return control.NewClient(o.node.Dir).Ask(o.Context(), operation, rawJSON("{"+inDomain(fields)+"}"), new(any))
}

type rawJSON string

func (r rawJSON) MarshalJSON() ([]byte, error) { return []byte(r), nil }

func (o office) must(operation, fields string) {
	o.Helper()
	if err := o.command(operation, fields); err != nil {
		o.Fatalf("%s %s: %v", operation, fields, err)
	}
}

// has checks that a text has all that is wanted, except what begins with "!".
func (o office) has(text string, wanted ...string) {
	o.Helper()
	for _, w := range wanted {
		if part, absent := strings.CutPrefix(inDomain(w), "!"); strings.Contains(text, part) == absent {
			o.Errorf("want %q in:\n%s", w, text)
		}
	}
}

// rows returns the first column of a query of the state.
func (o office) rows(sql string) string {
	o.Helper()
	all, err := feature.Query(o.Context(), o.node.Store, inDomain(sql), engine.FirstText)
	if err != nil {
		o.Fatal(err)
	}
	return strings.ReplaceAll(strings.Join(all, " "), "@example.org", "@")
}

func (o office) wantRows(sql, want string) {
	o.Helper()
	if got := o.rows(sql); got != want {
		o.Errorf("%s: got %q, want %q", sql, got, want)
	}
}

const administrators = "SELECT address FROM account WHERE admin AND NOT disabled ORDER BY 1"

func TestLastAdministratorStaysAtEveryEntrance(t *testing.T) {
	o := newOffice(t, "bob@")
	o.must("account.set", `"address":"void@","remove_password":true`)
	o.must("account.set", `"address":"void@","admin":true`) // who cannot log in

	for _, c := range [][2]string{
		{"account.disable", `"address":"admin@","disabled":true`},
		{"account.lock", `"name":"admin@"`},
		{"account.remove", `"name":"admin@"`},
		{"account.erase", `"account":"admin@"`},
		{"account.offboard", `"address":"admin@","successor":"bob@"`},
		{"account.set", `"address":"admin@","admin":false`},
		{"account.set", `"address":"admin@","disabled":true`},
		{"account.set", `"address":"admin@","remove_password":true`},
		{"settings.apply", `"text":"[account.'bob@']\nname = 'Bob'\n[account.'admin@']\ndisabled = true\n[domain.'new.example']"`},
	} {
		o.has(fmt.Sprint(c, o.command(c[0], c[1])), "last administrator")
	}
	for _, action := range []string{"disable&disabled=1", "lock", "remove", "admin"} {
		o.has(o.post("/admin/accounts/admin@", "sure=1&address=admin@&do=account-"+action), "400 ", "last administrator")
	}
	o.wantRows("SELECT name FROM domain", "example.org")

	o.must("account.set", `"address":"bob@","admin":true`)
	o.has(o.post("/admin/accounts/import", "do=import-apply&csv=address,disabled\nadmin@,true\nbob@,true"), "line 3", "last administrator")
	o.wantRows(administrators, "admin@ bob@ void@")

	o.must("account.lock", `"name":"admin@"`)
	o.must("account.lock", `"name":"admin@"`)
	o.wantRows(administrators, "bob@ void@")
}

func TestOneOfTwoAdministratorsWhoEndEachOtherRemains(t *testing.T) {
	for operation, fields := range map[string]string{
		"account.disable": `"address":"WHO","disabled":true`,
		"account.lock":    `"name":"WHO"`,
		"account.set":     `"address":"WHO","admin":false`,
		"account.import":  `"csv":"CSV"`,
		"account.remove":  `"name":"WHO","aliases":"PLAN"`,
		"account.erase":   `"account":"WHO","aliases":"PLAN"`,
	} {
		t.Run(operation, func(t *testing.T) {
			o := newOffice(t)
			o.must("alias.set", `"address":"postmaster@","targets":["kim@far.example"]`) // or it would hold on to one of them
			o.must("alias.set", `"address":"abuse@","targets":["kim@far.example"]`)

			for round := range 3 {
				o.appoint(fmt.Sprintf("a%d@", round))
				o.endEachOther(operation, fields)
			}
		})
	}
}

func (o office) appoint(address string) {
	o.must("account.set", `"create":true,"password":"correct horse","address":"`+address+`"`)
	o.must("account.set", `"admin":true,"address":"`+address+`"`)
	o.must("alias.add", `"address":"to-`+address+`","targets":["`+address+`"]`) // a removal begins with this write
}

// endEachOther calls an operation for both administrators at once.
func (o office) endEachOther(operation, fields string) {
	var requests []string
	for address := range strings.FieldsSeq(o.rows(administrators)) {
		var plan struct{ ID string }
		if err := control.NewClient(o.node.Dir).Ask(o.Context(), "alias.dependent.list", control.Named{Name: inDomain(address)}, &plan); err != nil {
			o.Fatal(err)
		}
		csv := base64.StdEncoding.EncodeToString([]byte(inDomain("address,disabled\n" + address + ",true")))
		requests = append(requests, strings.NewReplacer("WHO", address, "PLAN", plan.ID, "CSV", csv).Replace(fields))
	}

	var both sync.WaitGroup
	answers := make([]error, len(requests))
	for i, request := range requests {
		both.Go(func() { answers[i] = o.command(operation, request) })
	}
	both.Wait()

	if left := strings.Fields(o.rows(administrators)); len(left) != 1 {
		o.Fatalf("got the administrators %q after the answers %v, want one", left, answers)
	}
}

func TestSettingsTextIsStoredWholeOrNotAtAll(t *testing.T) {
	o := newOffice(t, "ann@")
	o.must("group.add", `"address":"team@","owner":"ann@","senders":"members"`)
	o.must("database.create", `"name":"shop","owner":"ann@"`)
	const apply = "do=settings-apply&text=[domain.'first.example']\n[account.'new@']\n"

	for mistake, want := range map[string]string{
		"[account.'ann@']\nquota_bytes = -1":                "a quota must be positive",
		"[account.'ann@'.access]\n'bbo@' = 'read'":          "there is no account bbo@",
		"[account.'ann@'.access]\n'new@' = 'all'":           "the levels are",
		"[account.'other@']\nquota_bytes = -1":              "a quota must be positive",
		"[account.'team@']":                                 "in use by the group",
		"[account.'admin@']\nadmin = false":                 "last administrator",
		"[domain.'example.org']\ndelimiter = 'ab'":          "one character",
		"[domain.'example.org']\nalias_of = 'no.example'":   "there is no domain no.example",
		"[domain.'example.org']\ncatch_all = 'bbo@'":        "bbo@ does not exist here",
		"[domain.'example.org']\nadministrators = ['bbo@']": "there is no account bbo@",
		"[alias]\n'info@' = ['bbo@']":                       "bbo@ does not exist here",
		"[alias]\n'info@' = ['no address']":                 "no address",
		"[alias]\n'new@' = ['ann@']":                        "in use by the account",
		"[alias]\n'info@no.example' = ['ann@']":             "there is no domain no.example",
		"[group.'team@']\nsenders = 'few'":                  "few",
		"[group.'ann@']\nowner = 'ann@'":                    "in use by the account",
		"[forward.'ann@']\ntargets = ['bbo@']":              "bbo@ does not exist here",
		"[spam.'*']\njunk = 7.0":                            "from 0.5 to 1",
		"[spam.'bbo@']\nmode = 'off'":                       "there is no account bbo@",
		"[senders.'bbo@']\nblock = ['far.example']":         "there is no account bbo@",
		"[database.'No']\nowner = 'ann@'":                   "begins with a letter",
		"[database.shop]\nowner = 'bbo@'":                   "there is no account bbo@",
		"[database.shop]\nquota_bytes = -1":                 "a quota must be positive",
		"[database.shop.grants]\n'new@' = 'all'":            "the privileges are",
	} {
		refusal := o.find(`role="alert"><strong>(.*)`, o.post("/admin/settings", apply+mistake))
		o.has(mistake+": "+refusal, want, "!after 1 changes")
		o.wantRows("SELECT name FROM domain", "example.org")
	}

	o.has(o.post("/admin/settings", apply+"[database.ownerless]\n[alias]\n'a@' = ['b@', 'abuse@first.example']\n'b@' = ['new@', 'kim@far.example']"), "200 OK")
	o.wantRows("SELECT address FROM alias_target JOIN alias ON id = alias_id WHERE target = 'b@'", "a@")
}

func TestSettingsTextReplacesTheAdministrator(t *testing.T) {
	o := newOffice(t, "bob@")
	o.must("settings.apply", `"text":"[account.'admin@']\ndisabled = true\n[account.'bob@']\nadmin = true"`)
	o.wantRows(administrators, "bob@")
}

func TestAccountIsErasedWithItsAliases(t *testing.T) {
	o := newOffice(t, "dan@", "bob@")
	const aliases = "SELECT address || '>' || target FROM alias JOIN alias_target ON alias_id = id WHERE address > 'q' ORDER BY 1"
	o.must("alias.add", `"address":"sales@","targets":["dan@"]`)
	o.must("alias.add", `"address":"team@","targets":["dan@","bob@"]`)
	o.has(fmt.Sprint(o.command("account.erase", `"account":"dan@"`)), "an alias points to it", "sales@")

	const erase = "do=account-erase&account=dan@"
	question := o.post("/admin/accounts/dan@", erase)
	o.has(question, "cannot be undone", "sales@ is removed too", "team@ then leads only to bob@")
	agreed := erase + "&sure=1&aliases=" + o.find(`name="aliases" value="(\w+)"`, question)

	o.must("archive.hold", `"address":"dan@","reason":"a case"`)
	o.has(o.post("/admin/accounts/dan@", agreed), "legal hold")
	o.wantRows(aliases, "sales@>dan@ team@>bob@ team@>dan@")

	o.must("archive.release", `"name":"dan@"`)
	o.has(o.post("/admin/accounts/dan@", agreed), "200 OK")
	o.wantRows(aliases, "team@>bob@")
	o.wantRows("SELECT address FROM account ORDER BY 1", "admin@ bob@")
}

func TestPoliciesAreStoredWholeOrNotAtAll(t *testing.T) {
	o := newOffice(t)
	for _, form := range []string{"masked-addresses=7&max-message-size=lots", "masked-addresses=lots&max-message-size=7MiB"} {
		o.has(o.post("/admin/settings", "do=user-policy&"+form), "400 ")
		o.has(o.get("/admin/settings"), `!value="7"`, `!value="7MiB"`)
	}
	o.has(o.post("/admin/settings", "do=user-policy&masked-addresses=7&max-message-size=7MiB"), `value="7"`, `value="7MiB"`)
}

func TestAuditLogNamesWhatIsUndone(t *testing.T) {
	o := newOffice(t, "ann@", "bob@", "cy@")
	for _, user := range []string{"ann@", "bob@", "cy@"} {
		o.must("account.disable", `"disabled":true,"address":"`+user+`"`)
	}

	o.must("account.disable", `"address":"ann@"`)
	o.post("/admin/accounts/bob@", "do=account-disable&address=bob@")
	o.must("settings.apply", `"text":"[account.'cy@']\ndisabled = false"`)
	o.must("domain.administrator", `"domain":"example.org","address":"ann@"`)
	o.must("domain.administrator", `"domain":"example.org","address":"ann@","remove":true`)

	o.node.journal.Flush(o.Context())
	o.wantRows("SELECT text FROM journal WHERE service = 'account.disable' ORDER BY 1", "ann@ bob@ cy@")
	o.wantRows("SELECT text FROM journal WHERE service = 'account.enable' ORDER BY 1", "ann@ bob@ cy@")
	o.wantRows("SELECT service FROM journal WHERE service LIKE 'domain.adm%' ORDER BY 1", "domain.administrator domain.administrator.remove")
}

func (o office) find(pattern, page string) string {
	o.Helper()
	found := regexp.MustCompile(pattern).FindStringSubmatch(page)
	if found == nil {
		o.Fatalf("no %s in:\n%s", pattern, page)
	}
	return found[1]
}

func TestSharedMailboxFromAddingToRemovingAccess(t *testing.T) {
	o := newOffice(t, "ann@", "bob@")
	const add = "do=account-add-shared&address=info@&level=send&colleagues=ann@ "

	o.has(o.post("/admin/accounts", add+"bbo@"), "400 ", "is not another account here", "bbo@</textarea>")
	o.wantRows("SELECT address FROM account WHERE address = 'info@'", "")

	o.has(o.post("/admin/accounts", add+"bob@"), "Shared mailbox added", `!class="paste"`)
	page := o.get("/admin/accounts/info@")
	o.has(page, "has no password", `!data-kind="delegate"`, "that domain’s administrators")

	id := o.find(`(?s)data-kind="account-share".*?ann@.*?organise and send.*?name="id" value="(\w+)"`, page)
	o.post("/admin/accounts/info@", "do=entry-remove&sure=1&address=info@&id="+id)
	o.wantRows("SELECT address FROM mail_delegate JOIN account ON id = delegate_id", "bob@")
	o.wantRows("SELECT address FROM account_share JOIN account ON id = grantee_id", "bob@")
}

func TestAccountIsRemovedAndRestoredWithItsAliases(t *testing.T) {
	o := newOffice(t, "dan@", "bob@")
	const aliases = "SELECT address || '>' || target FROM alias JOIN alias_target ON alias_id = id WHERE address NOT LIKE 'abuse%' ORDER BY 1"
	o.must("alias.add", `"address":"sales@","targets":["dan@"]`)
	o.must("alias.add", `"address":"chain@","targets":["sales@"]`)
	o.must("alias.set", `"address":"postmaster@","targets":["dan@"]`)

	o.has(fmt.Sprint(o.command("account.remove", `"name":"dan@"`)), "an alias points to it", "sales@")
	o.has(o.post("/admin/addresses", "do=alias-remove&sure=1&address=sales@"), "remove that first: chain@")

	const remove = "do=account-remove&address=dan@"
	const plan = `name="aliases" value="(\w+)"`
	outdated := o.find(plan, o.post("/admin/accounts/dan@", remove))
	o.must("alias.add", `"address":"team@","targets":["dan@","bob@","chain@"]`)
	before := o.rows(aliases)
	o.has(o.post("/admin/accounts/dan@", remove+"&sure=1&aliases="+outdated), "aliases have changed")

	question := o.post("/admin/accounts/dan@", remove)
	o.has(question, "sales@ is removed too", "chain@ is removed too", "team@ then leads only to bob@", "postmaster@ then leads only to admin@")
	agreed := remove + "&sure=1&aliases=" + o.find(plan, question)

	o.must("archive.hold", `"address":"dan@","reason":"a case"`)
	o.has(o.post("/admin/accounts/dan@", agreed), "legal hold")
	o.wantRows(aliases, before)

	o.must("archive.release", `"name":"dan@"`)
	o.has(o.post("/admin/accounts/dan@", agreed), "200 OK")
	o.wantRows(aliases, "postmaster@>admin@ team@>bob@")

	o.must("account.restore", `"name":"dan@","as":"daniel@"`)
	o.wantRows(aliases, strings.ReplaceAll(before, "dan@", "daniel@"))
}

func TestRemovedAccountsAreRestoredFromABackupOnThePage(t *testing.T) {
	o := newOffice(t, "kept@", "gone@", "reused@")
	const messages = "SELECT address FROM account WHERE used_messages ORDER BY 1"
	mail := &storagetest.Fixture{T: t, Store: o.node.Store, Clock: storagetest.NewClock()}
	for i, user := range []string{"kept@", "gone@", "reused@"} {
		a, err := o.node.Store.AccountByAddress(t.Context(), inDomain(user))
		mail.Must(err)
		mail.MustDeliver(storagetest.RawMessage(i, 500), a)
	}

	o.post("/admin/backups", "do=backup-set&hours=24&days=7&plain=1&where="+o.TempDir())
	await.True(t, "there is a backup", func() bool { return strings.Contains(o.get("/admin/backups"), `name="backup"`) })
	backup := o.find(`name="backup"><option value="([^"]+)"`, o.get("/admin/backups"))

	restore := func(fields string) (page string) {
		page = o.post("/admin/backups", "do=backup-restore&what=missing&backup="+backup+fields)
		await.True(t, "the restore has ended", func() bool { return !strings.Contains(o.get("/admin/backups"), "errand-stop") })
		return page + o.get("/admin/backups")
	}

	o.must("account.remove", `"name":"gone@"`)
	o.must("account.restore", `"name":"gone@","as":"x@"`)
	o.must("account.remove", `"name":"x@"`) // no removal has its address now
	o.must("account.remove", `"name":"kept@"`)
	o.must("account.remove", `"name":"reused@"`)
	o.must("account.set", `"create":true,"address":"reused@"`)

	o.has(restore("&name=kept@"), "removal was undone")
	o.has(restore("&name=gone@"), "created again")
	o.has(restore("&name=nobody@"), "choose another backup", "!--at")
	o.has(restore("&name=reused@"), "may be another person", `value="reused@"`, "!--to")
	o.wantRows(messages, "gone@ kept@")

	restore("&name=reused@&to=reused@")
	o.wantRows(messages, "gone@ kept@ reused@")
}

func TestDroppingAllSparesMailThatWasNotShown(t *testing.T) {
	o := newOffice(t)
	queue := func(to string) {
		if err := o.node.outbound.QueueText(t.Context(), "example.org", to, "Hello", "Hello"); err != nil {
			t.Fatal(err)
		}
	}

	queue("shown@far.example")
	all := o.find(`name="all" value="([^"]+)"`, o.get("/admin/queue"))
	queue("later@far.example")

	o.has(o.post("/admin/queue", "do=queue-erase&sure=1&all="+all), "later@far.example", "!shown@far.example")
}

func TestRestoringANamesakeOffersAnotherAddress(t *testing.T) {
	o := newOffice(t, "dan@")
	o.must("account.remove", `"name":"dan@"`)
	o.must("account.set", `"create":true,"address":"dan@"`)

	restore := "do=removed-account&name=dan@&id=" + o.find(`name="id" value="(\d+)"`, o.get("/admin/accounts"))
	o.has(o.post("/admin/accounts", restore), "another address", `<input name="as"`, "!--as")
	o.has(o.post("/admin/accounts", restore+"&as=daniel@"), "Restored:", "daniel@")
}

var (
	postedForm = regexp.MustCompile(`(?s)<form [^>]*method="post".*?</form>`)
	formField  = regexp.MustCompile(`<(?:input|textarea|button)[^>]* name="([^"]+)"(?:[^>]* value="([^"]*)")?[^>]*>`)
	forShell   = regexp.MustCompile(`(?s)<(details|section) [^>]*data-shell.*?</(details|section)>|<textarea.*?</textarea>|<[^>]*>`)
	rawWords   = regexp.MustCompile(`.{0,60}([^\w./@-]trivet [a-z]|\s--[a-z]|: (not found|invalid|already exists|denied)(;|\s*$|\s\s)|%!).{0,60}`)
)

// Each page is read, and each of its forms that takes text is sent with text that is wrong.
func TestPagesShowNoCommandsOrRawErrors(t *testing.T) {
	o := newOffice(t, "ann@")
	o.must("database.create", `"name":"shop","owner":"ann@"`)

	paths := []string{"/admin/accounts/ann@", "/admin/domains/example.org", "/admin/databases/shop"}
	for _, pattern := range o.node.shell.Patterns() {
		if regexp.MustCompile(`^/(admin|account|sites)[a-z/_]*$`).MatchString(pattern) {
			paths = append(paths, pattern)
		}
	}

	refusals := 0
	for _, path := range paths {
		page := o.get(path)
		answers := []string{page}
		for _, form := range postedForm.FindAllString(page, -1) {
			for _, wrong := range []string{"no such", "nobody@nowhere.invalid"} {
				if fields := filledWith(form, wrong); fields != "" && strings.Contains(form, `name="do"`) {
					answers = append(answers, o.post(path, fields))
				}
			}
		}

		for _, answer := range answers {
			refusals += strings.Count(answer, `role="alert"`)
			if found := rawWords.FindAllString(forShell.ReplaceAllString(answer, "  "), -1); found != nil {
				t.Errorf("%s shows %q", path, found)
			}
		}
	}
	if refusals < 60 {
		t.Errorf("met %d refusals, want at least 60", refusals)
	}
}

// filledWith returns a form's fields with a text in all that are typed. It returns "" if there are none, or if
// the form could reach another host.
func filledWith(form, text string) string {
	if regexp.MustCompile(`value="(sso-|oauth-|route-|provider-|certificate-|move-|alert-|list-|spf-|message-|service-|backup-|tier-|spam-settings)`).MatchString(form) {
		return ""
	}

	var fields []string
	for _, field := range formField.FindAllStringSubmatch(form, -1) {
		if regexp.MustCompile(`^<button|type="(hidden|checkbox|radio)"`).MatchString(field[0]) {
			fields = append(fields, field[1]+"="+field[2])
		} else {
			fields = append(fields, field[1]+"="+text)
		}
	}
	if !slices.ContainsFunc(fields, func(field string) bool { return strings.HasSuffix(field, "="+text) }) {
		return ""
	}
	return strings.Join(append(fields, "sure=1"), "&")
}
