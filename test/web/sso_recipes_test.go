package web

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/go-ldap/ldap/v3"
	"golang.org/x/text/encoding/unicode"

	"trivet/auth"
	"trivet/internal/testkit/idptest"
	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// recipe holds the commands of one section of the manual's recipes that have not been run yet.
type recipe struct {
	harness.Office
	commands []string
}

// newRecipe starts a node for example.org. pairs replace the manual's placeholders.
func newRecipe(t *testing.T, heading string, pairs ...string) *recipe {
	r := &recipe{Office: harness.NewOffice(t)}
	r.Run("domain add example.org")
	page, err := os.ReadFile("../../docs/howto/sso-recipes.md")
	r.Must(err)
	_, section, _ := strings.Cut(string(page), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	section = strings.NewReplacer(append(pairs, "\\\n", "")...).Replace(section)
	for _, m := range regexp.MustCompile(`(?m)^    trivet (.*)`).FindAllStringSubmatch(section, -1) {
		r.commands = append(r.commands, m[1])
	}
	t.Cleanup(func() {
		if len(r.commands) > 0 && !t.Failed() {
			t.Errorf("not tested: %q", r.commands)
		}
	})
	return r
}

// next runs the next command. The secret of each mock is [idptest.Password].
func (r *recipe) next() {
	r.T.Helper()
	args := strings.Fields(r.commands[0])
	for _, arg := range args {
		if strings.Contains(arg, "://") && !strings.Contains(arg, "://127.") {
			r.T.Fatalf("%s is not a server of this test", arg)
		}
	}
	r.Command(idptest.Password, args...)
	r.commands = r.commands[1:]
}

// logIn follows the redirections of a browser login, and returns the last page.
func (r *recipe) logIn(at *idptest.Provider, user idptest.Claims) string {
	at.SetUser(user)
	v := r.Visitor("")
	for target := r.URL("/login/sso?next=/account"); ; {
		response, err := v.Client.Get(target)
		page := v.Read(response, err)
		next, forwarded := strings.CutPrefix(response.Header.Get("Refresh"), "0; url=")
		if !forwarded {
			return page
		}
		u, err := response.Request.URL.Parse(next)
		r.Must(err)
		target = u.String()
	}
}

// administers logs ann in, and checks whether she then administers the domain.
func (r *recipe) administers(at *idptest.Provider, ann idptest.Claims, want bool) {
	r.T.Helper()
	r.Has(r.logIn(at, ann), "200 OK", "ann@example.org")
	if got := r.Run("domain administrator example.org"); strings.Contains(got, "ann@") != want {
		r.T.Errorf("with %v: %s", ann, got)
	}
}

// alerts waits until the gauge of alerts about single sign-on has a value.
func (r *recipe) alerts(value int) {
	r.T.Helper()
	v := r.Visitor("")
	r.Wait(fmt.Sprint("at ", value, " alerts"), func() bool {
		return strings.Contains(v.Get("/metrics"), fmt.Sprint(`trivet_alerts{kind="sso"} `, value))
	})
}

func TestSSORecipeForEntra(t *testing.T) {
	t.Parallel()
	const group = "0b2f7c1e-1111-4222-8333-944445555666"
	at := idptest.NewProvider(t, idptest.Entra, idptest.Password)
	r := newRecipe(t, "Microsoft Entra ID", "https://login.microsoftonline.com", at.URL,
		"TENANT-ID", idptest.Tenant, "APPLICATION-ID", "app", "GROUP-OBJECT-ID", group)
	ann := idptest.Claims{"sub": "pairwise", "oid": "11111111-2222-3333-4444-555555555555",
		"tid": idptest.Tenant, "email": "ann@example.org", "xms_edov": true}
	r.next()
	r.Has(r.logIn(at, ann.With(idptest.Claims{"xms_edov": false})), "403 ")
	r.administers(at, ann.With(idptest.Claims{"roles": []string{"MailAdmin"}}), true)
	r.administers(at, ann, false)
	r.next()
	r.administers(at, ann.With(idptest.Claims{"groups": []string{group}}), true)
	r.administers(at, ann.With(idptest.Claims{"_claim_names": idptest.Claims{"groups": "src1"},
		"_claim_sources": idptest.Claims{"src1": idptest.Claims{"endpoint": at.URL}}}), true)
	bearer(r.Office, "ann@example.org", at.Sign(idptest.Claims{"sub": "other", "oid": ann["oid"],
		"aud": "api://app", "iss": "https://sts.windows.net/" + idptest.Tenant + "/"}), true)

	r.Has(r.logIn(at, idptest.Claims{"error": "access_denied"}), "cancelled")
	r.Has(r.logIn(at, idptest.Claims{"error": "invalid_scope"}), "!cancelled", "does not accept")
	at.SetSecret("next")
	r.Has(r.logIn(at, ann), "!cancelled", "secret may have expired")
	r.Refuses("doctor --offline", "AADSTS7000222")
	r.Has(r.Visitor("").Get("/metrics"), `trivet_sso_up{domain="example.org",kind="oidc"} 0`,
		`trivet_sso_logins_total{kind="oidc",outcome="unavailable"} 2`)
	r.Command("next", "sso", "oidc", "example.org", "--client-secret-stdin")
	r.Run("sso list", `"problems":[]`)
	r.administers(at, ann, false)
}

func TestSSORecipeForGoogle(t *testing.T) {
	t.Parallel()
	at := idptest.NewProvider(t, idptest.Google, idptest.Password)
	r := newRecipe(t, "Google Workspace", "https://accounts.google.com", at.URL)
	ann := idptest.Claims{"sub": "10769150350006150715113082367", "email": "ann@example.org",
		"email_verified": true, "hd": "example.org"}
	r.next()
	r.Has(r.Visitor("").Get("/login/sso"), "hd=example.org")
	r.Has(r.logIn(at, ann.With(idptest.Claims{"hd": nil})), "403 ")
	r.Has(r.logIn(at, ann.With(idptest.Claims{"hd": "other.example"})), "403 ")
	r.administers(at, ann, false)
	r.next()
	r.administers(at, ann, true)
}

func TestSSORecipeForKeycloak(t *testing.T) {
	t.Parallel()
	at := idptest.NewProvider(t, idptest.Keycloak, idptest.Password)
	r := newRecipe(t, "Keycloak", "https://id.example.org", at.URL)
	ann := idptest.Claims{"sub": "11111111-2222-3333-4444-555555555555",
		"email": "ann@example.org", "email_verified": true}
	in := func(group string) idptest.Claims { return ann.With(idptest.Claims{"groups": []string{group}}) }
	token := func(client string) string {
		return at.Sign(ann.With(idptest.Claims{"typ": "Bearer", "aud": "account", "azp": client}))
	}
	r.next()
	r.administers(at, in("/it"), true)
	r.administers(at, in("/sales/it"), false)
	r.administers(at, in("/it/helpdesk"), true)
	bearer(r.Office, "ann@example.org", token("trivet"), true)
	bearer(r.Office, "ann@example.org", token("mail-app"), false)
	r.next()
	bearer(r.Office, "ann@example.org", token("mail-app"), true)
	bearer(r.Office, "ann@example.org", token("wiki"), false)

	at = idptest.NewProvider(t, idptest.Keycloak, idptest.Password)
	r.Run("sso oidc example.org --issuer " + at.Issuer)
	r.administers(at, in("/it"), true)
	r.Run("sso relink example.org", `"relinked":0`)
}

func TestSSORecipeForActiveDirectory(t *testing.T) {
	t.Parallel()
	d, ca := idptest.NewDirectory(t), filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(ca, []byte(d.CA), 0o600); err != nil {
		t.Fatal(err)
	}
	followDirectoryRecipe(t, d.URL, ca, d.Set)
}

// followDirectoryRecipe runs the recipe against a domain controller that has [idptest.Entries].
func followDirectoryRecipe(t *testing.T, url, ca string, set func(dn, name string, values ...string)) {
	r := newRecipe(t, "Active Directory", "ldaps://dc.corp.example.org", url, "corp-ca.pem", ca,
		"DC=corp,DC=example,DC=org", idptest.Base, "trivet@corp.example.org", idptest.BindDN)
	r.next()
	r.next()
	logIn := func(user string) (harness.Visitor, string) {
		v := r.Visitor("")
		return v, v.Post("/login",
			"next=/account&address="+user+"@example.org&password="+idptest.Password)
	}
	for _, user := range []string{"ann", "bob", "cy"} {
		r.Has(r.IMAP(user+"@example.org", idptest.Password), "t1 OK")
	}
	for _, user := range []string{"off", "old", "must"} {
		_, page := logIn(user)
		r.Has(page, "!200 OK")
	}
	r.Run("domain administrator example.org", "ann@", "!bob@") // by way of Helpdesk
	r.Run("sso ldap example.org --right Everybody=auditor")    // by way of the primary group
	r.Run("sso sync")
	r.Run("archive list", "bob@")

	phone := r.Value(r.Run("account app-password add cy@example.org phone"), "password")
	open := r.Connect()
	defer open.Close()
	r.Has(string(open.Command("LOGIN cy@example.org %q", phone)), "t1 OK")
	browser, page := logIn("cy")
	r.Has(page, "200 OK", "cy@example.org")
	set(idptest.Staff("Cy"), "userAccountControl", "514")
	r.Run("sso sync", `"disabled":["cy@example.org"]`)
	r.Until("account connection list cy@example.org", `"connections":[]`)
	r.Has(r.IMAP("cy@example.org", phone), "t1 NO")
	r.Has(browser.Get("/account"), "!cy@example.org")
	set(idptest.Staff("Cy"), "userAccountControl", "512")
	r.Run("sso sync", `"enabled":["cy@example.org"]`)
	r.Has(r.IMAP("cy@example.org", phone), "t1 OK")

	r.Run("alert set --every 100ms --mute blocklist")
	set(idptest.Staff("Cy"), "accountExpires", "132000000000000000")
	set(idptest.Staff("Bob"), "mail")
	r.Refuses("sso sync", "2 of 3")
	r.alerts(1)
	admin := r.Visitor("admin@" + domain)
	r.Has(admin.Get("/admin/sso"), "would disable 2 of 3", `name="count" value="2"`)
	r.Has(admin.Post("/admin/sso", "do=sso-confirm&domain=example.org&count=2&sure=1"),
		"200 OK", "!would disable")
	r.alerts(0)

	r.Command("address,disabled\nbob@example.org,true", "account", "import", "-")
	set(idptest.Staff("Cy"), "accountExpires", "0")
	set(idptest.Staff("Bob"), "mail", "bob@example.org")
	r.Run("sso sync", `"enabled":["cy@example.org"]`)
}

const sambaConfig = `[global]
server role = active directory domain controller
server services = ldap
realm = CORP.TEST
workgroup = CORP
netbios name = DC
interfaces = %[2]s/8
bind interfaces only = yes
private dir = %[1]s/private
lock directory = %[1]s
state directory = %[1]s/state
cache directory = %[1]s/cache
pid directory = %[1]s
ncalrpc dir = %[1]s/rpc
log file = %[1]s/log
tls keyfile = %[1]s/key
tls certfile = %[1]s/cert
tls cafile =
`

// startSamba provisions a domain. Samba's ports are fixed, so it gets a loopback address of its own.
func startSamba(t *testing.T) (url, ca string) {
	dir, ip := t.TempDir(), fmt.Sprintf("127.77.%d.%d", rand.IntN(256), 1+rand.IntN(254))
	n, shell, conf := harness.Office{Node: &harness.Node{T: t}}, harness.Client{T: t, Home: dir}, filepath.Join(dir, "smb.conf")
	shell.Run("openssl", strings.Fields("req -x509 -newkey rsa:2048 -nodes -keyout key -out cert "+
		"-subj /CN=dc -addext subjectAltName=IP:"+ip)...)
	n.Must(os.WriteFile(conf, nil, 0o600))
	out, err := need.CommandContext(t.Context(), t, "samba-tool", "domain", "provision", "-s", conf,
		"--targetdir", dir, "--realm=CORP.TEST", "--domain=CORP", "--host-name=dc", "--host-ip="+ip,
		"--dns-backend=NONE", "--adminpass="+idptest.Password).CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	n.Must(os.WriteFile(conf, fmt.Appendf(nil, sambaConfig, dir, ip), 0o600))
	beside(n, ip+":636", "samba", "--foreground", "--no-process-group", "-M", "single", "-s", conf)
	return "ldaps://" + ip, filepath.Join(dir, "cert")
}

// fillSamba adds the recorded entries, without the attributes that the server assigns.
func fillSamba(n harness.Office, admin *ldap.Conn) {
	unit := ldap.NewAddRequest("OU=Staff,"+idptest.Base, nil)
	unit.Attribute("objectClass", []string{"organizationalUnit"})
	n.Must(admin.Add(unit))
	secret, err := unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM).NewEncoder().
		String(`"` + idptest.Password + `"`)
	n.Must(err)
	entries := slices.DeleteFunc(idptest.Entries(),
		func(e idptest.Entry) bool { return !strings.Contains(e["dn"][0], unit.DN) })
	for _, e := range entries {
		add := ldap.NewAddRequest(e["dn"][0], nil)
		for name, values := range e {
			assigned := []string{"dn", "objectGUID", "objectSid", "primaryGroupID", "member"}
			if !slices.Contains(assigned, name) && (name != "pwdLastSet" || values[0] == "0") {
				add.Attribute(name, values)
			}
		}
		if e["userAccountControl"] != nil {
			add.Attribute("unicodePwd", []string{secret})
		}
		n.Must(admin.Add(add))
	}
	for _, e := range entries {
		if e["member"] != nil {
			n.Must(replaceAttribute(admin, e["dn"][0], "member", e["member"]))
		}
	}
}

func replaceAttribute(c *ldap.Conn, dn, name string, values []string) error {
	change := ldap.NewModifyRequest(dn, nil)
	change.Replace(name, values)
	return c.Modify(change)
}

func TestSSORecipeWithSamba(t *testing.T) {
	t.Parallel()
	need.Long(t, "make samba")
	need.Root(t)
	if _, err := os.Stat("/usr/share/samba/setup"); err != nil {
		need.Package(t, "Samba", "samba samba-ad-provision samba-dsdb-modules samba-vfs-modules")
	}
	n := harness.Office{Node: &harness.Node{T: t}}
	url, ca := startSamba(t)
	pem, err := os.ReadFile(ca)
	n.Must(err)
	config, err := auth.ClientTLS(string(pem))
	n.Must(err)
	admin, err := ldap.DialURL(url, ldap.DialWithTLSConfig(config))
	n.Must(err)
	defer admin.Close()
	n.Must(admin.Bind("Administrator@corp.test", idptest.Password))
	fillSamba(n, admin)
	followDirectoryRecipe(t, url, ca, func(dn, name string, values ...string) {
		n.Must(replaceAttribute(admin, dn, name, values))
	})
}
