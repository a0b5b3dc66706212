package node

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/smtp"
	"slices"
	"strings"
	"testing"

	"trivet/auth"
	"trivet/internal/feature"
	accountpart "trivet/internal/feature/account/part"
	"trivet/internal/testkit/await"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/manage"
	"trivet/rule"
	"trivet/storage"
	"trivet/storage/collection"
)

// newFirm is an office at the newest level, in which Kim has a forward, Lee a script and Fay a rule, all to their homes.
func newFirm(t *testing.T) office {
	o := newOffice(t, "kim@", "lee@", "fay@", "bob@")
	await.True(t, "the feature level", func() bool { return o.node.Store.Level() == storage.Level })
	o.must("forward.set", `"address":"kim@","targets":["kim@home.test"]`)
	o.redirect("lee@", "lee@home.test")
	o.check(o.node.Store.SetRules(t.Context(), o.id("fay@"), []rule.Rule{{Name: "Home", If: rule.Condition{Test: rule.Over, Size: 1},
		Then: []rule.Action{{Do: rule.Forward, Value: "fay@home.test"}}}}))
	return o
}

func (o office) check(err error) {
	o.Helper()
	if err != nil {
		o.Fatal(err)
	}
}

func (o office) id(address string) int64 {
	o.Helper()
	a, err := o.node.Store.AccountByAddress(o.Context(), inDomain(address))
	o.check(err)
	return a.ID
}

func (o office) redirect(address, target string) {
	o.Helper()
	o.check(o.node.Store.Sieve.Put(o.Context(), o.id(address), "main", inDomain(`redirect "`+target+`";`)))
	o.check(o.node.Store.Sieve.Activate(o.Context(), o.id(address), "main"))
}

// answer is like command, and returns the JSON of the result.
func (o office) answer(operation, fields string) string {
	o.Helper()
	var out json.RawMessage
	o.check(control.NewClient(o.node.Dir).Ask(o.Context(), operation, rawJSON("{"+inDomain(fields)+"}"), &out))
	return string(out)
}

// api posts to an endpoint of the provisioning API with a new token.
func (o office) api(path, fields string) string {
	o.Helper()
	var issued struct{ Token string }
	name := "t" + o.rows("SELECT count(*) FROM api_token")
	o.check(json.Unmarshal([]byte(o.answer("api.token.add", `"name":"`+name+`","roles":["accounts","remove"]`)), &issued))

	r, err := http.NewRequest("POST", o.url("/api/v1/admin/"+path), strings.NewReader("{"+inDomain(fields)+"}"))
	o.check(err)
	r.Header.Set("Authorization", "Bearer "+issued.Token)
	return o.read(http.DefaultClient.Do(r))
}

func csvOf(text string) string {
	return `"csv":"` + base64.StdEncoding.EncodeToString([]byte(inDomain(text))) + `"`
}

func (o office) apply(settings string) {
	o.Helper()
	o.must("settings.apply", fmt.Sprintf(`"text":%q`, settings))
}

// reaches sends a message, and checks which outside addresses and which mailboxes get it.
func (o office) reaches(recipients, outside, mailboxes string) {
	o.Helper()
	queued := o.rows("SELECT ifnull(max(id), 0) FROM queue_recipient")
	before := o.rows("SELECT json_group_object(id, used_messages) FROM account")

	client, err := smtp.Dial(o.node.Listeners[config.ListenSMTP].Addr().String())
	o.check(err)
	defer client.Close()
	o.check(client.Mail("pat@client.test"))
	for to := range strings.FieldsSeq(inDomain(recipients)) {
		o.check(client.Rcpt(to))
	}
	body, err := client.Data()
	o.check(err)
	fmt.Fprintf(body, "From: pat@client.test\r\nSubject: After %s %s\r\n\r\nHello\r\n", queued, before)
	o.check(body.Close())

	o.wantRows("SELECT address FROM queue_recipient WHERE id > "+queued+" ORDER BY 1", outside)
	o.wantRows(`SELECT address FROM account WHERE used_messages > (SELECT value FROM json_each('`+before+`') WHERE key = CAST(account.id AS TEXT)) ORDER BY 1`, mailboxes)
}

const homes = "fay@home.test kim@home.test lee@home.test"

func TestDisabledAccountsPassNoMailOutside(t *testing.T) {
	for entrance, set := range map[string]func(o office, address string, disabled bool){
		"command": func(o office, a string, d bool) {
			o.must("account.disable", fmt.Sprintf(`"address":%q,"disabled":%t`, a, d))
		},
		"API": func(o office, a string, d bool) {
			o.api("account/set", fmt.Sprintf(`"address":%q,"disabled":%t`, a, d))
		},
		"CSV": func(o office, a string, d bool) {
			o.must("account.import", csvOf(fmt.Sprintf("address,disabled\n%s,%t\n", a, d)))
		},
		"file": func(o office, a string, d bool) { o.apply(fmt.Sprintf("[account.%q]\ndisabled = %t\n", a, d)) },
		"page": func(o office, a string, d bool) {
			o.post("/admin/accounts/"+a, "do=account-disable&address="+a+map[bool]string{true: "&disabled=1"}[d])
		},
	} {
		t.Run(entrance, func(t *testing.T) {
			o := newFirm(t)
			o.must("alias.add", `"address":"sales@","targets":["kim@","lee@","fay@"]`)
			o.must("group.add", `"address":"all@","owner":"admin@","senders":"anyone","members":["*@"]`)
			leavers := []string{"kim@", "lee@", "fay@"}

			for _, address := range leavers {
				set(o, address, true)
			}
			o.reaches("kim@ lee@ fay@", "", "fay@ kim@ lee@")
			o.reaches("sales@", "", "fay@ kim@ lee@")
			o.reaches("all@", "", "admin@ bob@ fay@ kim@ lee@")

			for _, address := range leavers {
				set(o, address, false)
			}
			o.reaches("kim@ lee@ fay@", homes, "fay@")
		})
	}
}

func TestDisabledAccountsStillReachColleagues(t *testing.T) {
	o := newFirm(t)
	o.must("alias.add", `"address":"mixed@","targets":["bob@","x@home.test"]`)
	o.must("group.add", `"address":"club@","owner":"admin@","senders":"anyone","members":["bob@","x@home.test"]`)
	o.must("group.add", `"address":"away@","owner":"admin@","senders":"anyone","members":["x@home.test"]`)

	for _, c := range []struct{ target, outside, mailboxes string }{
		{"bob@", "", "bob@"},
		{"fay@", "fay@home.test", "fay@"}, // her own rule
		{"mixed@", "", "bob@ WHO"},
		{"club@", "", "bob@ WHO"},
		{"away@", "", "WHO"},
	} {
		o.must("account.disable", `"address":"kim@","disabled":false`)
		o.must("forward.set", `"address":"kim@","targets":["`+c.target+`"]`)
		o.redirect("lee@", c.target)
		for _, who := range []string{"kim@", "lee@"} {
			o.must("account.disable", `"address":"`+who+`","disabled":true`)
			o.reaches(who, c.outside, strings.ReplaceAll(c.mailboxes, "WHO", who))
		}
	}
	o.reaches("kim@ away@", "x@home.test", "kim@")
}

func TestForwardThatIsSetAfterDisablingWorks(t *testing.T) {
	o := newFirm(t)
	o.must("forward.set", `"address":"kim@","targets":["kim@home.test","bob@","fay@"]`)
	o.must("account.disable", `"address":"kim@","disabled":true`)

	// Other changes of the forward leave it suspended.
	o.must("forward.set", `"address":"kim@","keep":true`)
	o.must("account.offboard", `"address":"fay@","successor":"bob@"`)
	var exported struct{ Text string }
	o.check(json.Unmarshal([]byte(o.answer("settings.list", "")), &exported))
	o.must("forward.set", `"address":"kim@","targets":[]`)
	o.apply(exported.Text)
	o.reaches("kim@", "", "bob@ kim@")
	o.has(o.answer("settings.try", fmt.Sprintf(`"text":%q`, exported.Text)), `"changes":[]`)

	o.must("forward.set", `"address":"kim@","targets":["lawyer@firm.test"],"keep":false`)
	o.must("account.disable", `"address":"kim@","disabled":true`)
	o.reaches("kim@", "lawyer@firm.test", "")
	o.has(o.get("/admin/health"), "kim@ (lawyer@firm.test)")
}

func TestEveryListOfForwardsHasRulesAndScripts(t *testing.T) {
	o := newFirm(t)
	o.must("account.disable", `"address":"lee@","disabled":true`)

	o.has(o.answer("forward.list", ""), `[{"address":"kim@","targets":["kim@home.test"],"keep":false,"kind":"forward"},`+
		`{"address":"fay@","targets":["fay@home.test"],"kind":"rule","name":"Home"},`+
		`{"address":"lee@","targets":["lee@home.test"],"kind":"sieve-script","name":"main","local_only":true}]`)
	o.has(o.get("/admin/addresses"), "kim@home.test", "fay@home.test", "lee@home.test", "Not outside while disabled")
	o.has(o.get("/admin/addresses?q=fay@home"), "fay@home.test", "!kim@home.test", "!No account forwards")
}

func TestApplicationsInboxIsNotListedAsSuspended(t *testing.T) {
	l := newLifeCycle(t)
	l.addViewed()
	l.do("account.disable", `"address":"ann@","disabled":true`)

	all := l.do("forward.list", `"name":"ann@"`).([]accountpart.Forwarding)
	if !slices.ContainsFunc(all, func(f accountpart.Forwarding) bool { return f.Kind == "application-inbox" && !f.LocalOnly }) {
		t.Errorf("got %+v, want an application that still gets the mail", all)
	}
}

func TestAccountSetCreatesOnlyWhereProgramsRelyOnIt(t *testing.T) {
	o := newOffice(t)
	for _, fields := range []string{`"disabled":true`, `"quota_bytes":9999`, `"no_password":true`, `"admin":true`, `"remove_password":true,"disabled":true`} {
		if err := o.command("account.set", `"address":"jo@",`+fields); storage.KindOf(err) != storage.KindNotFound {
			t.Errorf("%s: got %v, want that there is no such account", fields, err)
		}
	}
	o.has(o.api("account/set", `"address":"jo@","disabled":true`), "404 ")
	o.has(o.api("account/set", `"address":"jo@","disabled":true,"create":true`), "400 ")
	o.post("/admin/accounts", "do=account-name&address=jo@&name=Jo")

	o.has(o.api("account/set", `"address":"api@","disabled":false`), `"create"`)
	o.must("account.set", `"address":"info@","remove_password":true`)
	o.apply("[account.'file@']\ndisabled = true\n")
	o.wantRows("SELECT address FROM account ORDER BY 1", "admin@ api@ file@ info@")
}

func TestEveryEntranceRefusesAWeakPassword(t *testing.T) {
	o := newOffice(t, "bob@")
	for _, password := range []string{"1", "bob@"} {
		o.has(fmt.Sprint(o.command("account.set", `"address":"bob@","password":"`+password+`"`)), "needs 8 characters")
		o.has(fmt.Sprint(o.command("account.import", csvOf("address,password\nbob@,"+password+"\n"))), "needs 8 characters")
		o.has(o.api("account/set", `"address":"bob@","password":"`+password+`"`), "400 ", "needs 8 characters")
	}
	o.must("account.import", `"hashes":true,`+csvOf("address,password_hash\nold@,{PLAIN}1\n"))
}

func TestRemovingAPasswordEndsAllCredentials(t *testing.T) {
	l := newLifeCycle(t)
	remove := func(more string) string {
		return fmt.Sprint(l.do("account.set", `"address":"ann@","remove_password":true`+more).(manage.Provisioned).Changes)
	}
	forwards := fmt.Sprint(l.forwards())

	for _, more := range []string{`,"dry_run":true`, ""} {
		got := remove(more)
		for _, want := range []string{`app-password "phone"`, `oauth-device "laptop"`, `token "script"`, `site-token "ci"`, "calendar-link", "session"} {
			if !strings.Contains(got, want) {
				t.Errorf("with %q: got %s, want %s", more, got, want)
			}
		}
	}

	l.each(func(d feature.Data) {
		ends := fates[d.Kind].lock == "revoked" && d.Kind != "scheduled-mail"
		if l.has(l.ann, d) == ends {
			t.Errorf("%s: is left: %t, want %t", d.Kind, ends, !ends)
		}
	})
	if got := fmt.Sprint(l.forwards()); got != forwards {
		t.Errorf("mail is passed on by %s, want %s", got, forwards)
	}

	l.must(l.node.Store.AddAppPassword(t.Context(), annAddress, "printer", "", auth.NoPassword()))
	got := remove("")
	if have, err := l.node.Store.Credentials(t.Context(), annAddress); got != "[]" || len(have.AppPasswords) != 1 {
		t.Errorf("a second run changes %s, and leaves %v (%v), want only the printer's", got, have.AppPasswords, err)
	}
}

func TestRemovalPassesOnWhatColleaguesUse(t *testing.T) {
	for entrance, remove := range map[string]func(office){
		"command": func(o office) {
			o.has(o.answer("account.remove", `"name":"eve@"`), `sam@ now owns`, `sam@ now shares`, `!"lost"`)
		},
		"API": func(o office) { o.has(o.api("account/remove", `"name":"eve@"`), "200 ") },
		"page": func(o office) {
			o.has(o.post("/admin/accounts/eve@", "do=account-remove&address=eve@&sure=1"), "Others keep")
		},
	} {
		t.Run(entrance, func(t *testing.T) {
			o := newOffice(t, "eve@", "sam@")
			o.shareTeamCalendar()

			o.must("database.create", `"name":"shop","owner":"sam@"`)
			o.must("database.grant", `"name":"shop","address":"eve@","privilege":"read"`)
			o.check(o.node.Store.SaveQuery(t.Context(), o.id("sam@"), "shop", "Sum", "SELECT 1"))
			sum := storage.TeamQuery{Account: o.id("eve@")}
			sum.Name, sum.SQL, sum.Shared = "Sum", "SELECT 2", true
			o.check(o.node.Store.SaveTeamQuery(t.Context(), "shop", sum))

			remove(o)
			o.wantRows("SELECT name || '=' || sql FROM saved_query ORDER BY name", "Sum=SELECT 1 Sum (2)=SELECT 2")
			o.has(o.collectionsOf("sam@"), "Team")

			o.has(o.answer("account.restore", `"name":"eve@"`), `"missing"`, `Team\", which sam@ now owns`, `sam@ now shares`)
			o.has(o.collectionsOf("eve@"), "!Team")
		})
	}
}

// shareTeamCalendar lets Sam write to Eve's calendar Team.
func (o office) shareTeamCalendar() {
	o.Helper()
	team := fmt.Sprintf(`"address":"eve@","kind":%s,"name":"Team"`, eventKind)
	writes, _ := json.Marshal(collection.Share{Grantee: "sam@example.org", Access: collection.Write})
	o.must("calendar.add", team)
	o.must("calendar.share", team+`,"share":`+string(writes))
}

func (o office) collectionsOf(address string) string {
	o.Helper()
	all, err := o.node.Store.Collections.List(o.Context(), o.id(address))
	o.check(err)
	return fmt.Sprint(all)
}

func TestRefusedErasureNamesWhatHasPassedOn(t *testing.T) {
	o := newOffice(t, "eve@", "sam@")
	o.shareTeamCalendar()
	o.must("database.create", `"name":"shop","owner":"eve@"`)
	o.has(fmt.Sprint(o.command("account.erase", `"account":"eve@"`)), "it owns databases", "sam@ now owns")
}

func TestLeavingAGroupFailsIfThePersonWouldStay(t *testing.T) {
	o := newOffice(t, "kim@", "bob@")
	o.must("group.add", `"address":"staff@","owner":"admin@","members":["kim@","bob@"]`)
	o.must("group.add", `"address":"all@","owner":"admin@","members":["kim@","staff@"]`)
	const members = "SELECT m.address FROM mail_group_member m JOIN mail_group g ON g.id = group_id WHERE g.address LIKE 'all@%' ORDER BY 1"

	o.has(fmt.Sprint(o.command("group.set", `"address":"all@","leave":["kim@"]`)), "through staff@", "--join")
	o.wantRows(members, "kim@ staff@")

	o.has(o.answer("group.set", `"address":"all@","leave":["kim@"],"join":["staff@"]`), "!warnings")
	o.wantRows(members, "staff@")
}
