package mail

import (
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"trivet/internal/protocol/mailconn/conntest"
	"trivet/internal/testkit/freeport"
	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// loginSieve logs in as ann and expects a response.
func loginSieve(t *testing.T, n *harness.Node, password, response string) *conntest.Client {
	t.Helper()
	c := conntest.Dial(t, n.At("sieve"))
	c.Until("OK …")
	c.Say(fmt.Sprintf(`AUTHENTICATE "PLAIN" %q`, conntest.Plain("ann@"+domain, password)), response)
	return c
}

// wantArchived delivers a message whose subject has "token", and checks the size of ann's Archive.
func wantArchived(t *testing.T, n harness.Office, seed uint64, messages int) {
	t.Helper()
	harness.SendAll(t, n.At("smtp"), 1, []harness.Mail{harness.NewMail(seed, 500, "ann@"+domain)})
	n.Has(n.IMAP("ann@"+domain, password, "STATUS Archive (MESSAGES)"), fmt.Sprintf("(MESSAGES %d)", messages))
}

func TestSieveConnect(t *testing.T) {
	t.Parallel()
	c := harness.NewClient(t, "sieve-connect")
	n, trust := harness.NewAccessNode(t)
	const script = "require \"fileinto\";\n# grüße\nfileinto \"Archive\";\n"
	c.Write("good", script)
	c.Write("bad", "keep;\nnonsense;\n")
	c.Write("password", password+"\n")
	run := func(args string) string {
		out, err := c.Try("sh", "-c", fmt.Sprintf("sieve-connect --nosrv --server 127.0.0.1 --port %s "+
			"--tlscafile %s --tlshostname mail.%s --user ann@%[3]s --passwordfd 0 %s <password",
			harness.Port(n.At("sieve")), trust, domain, args))
		return fmt.Sprintf("%s succeeded: %t", out, err == nil)
	}
	const succeeded = "succeeded: true"
	n.Has(run("--checkscript --localsieve bad"), "line 2", "succeeded: false")
	n.Has(run("--upload --localsieve good --remotesieve main"), succeeded)
	n.Has(run("--activate --remotesieve main"), succeeded)
	n.Has(run("--list --authmech LOGIN"), `"main" ACTIVE`, succeeded)
	n.Has(run("--download --remotesieve main --localsieve copy"), succeeded)
	if got, err := os.ReadFile(filepath.Join(c.Home, "copy")); string(got) != script {
		t.Errorf("downloaded %q, %v", got, err)
	}
	wantArchived(t, n, 1, 1)
	n.Has(run("--deactivate"), succeeded)
	wantArchived(t, n, 2, 1)
}

// roundcube is a session at Debian's Roundcube.
type roundcube struct {
	t       *testing.T
	address string
	browser http.Client
	token   string
}

func startRoundcube(t *testing.T, n *harness.Node) *roundcube {
	c := harness.NewClient(t, "php")
	c.Write("config.inc.php", fmt.Sprintf(`<?php
		$config['db_dsnw'] = 'sqlite:///%[1]s/roundcube.db';
		$config['temp_dir'] = $config['log_dir'] = '%[1]s';
		$config['imap_host'] = '%s';
		$config['plugins'] = ['managesieve'];
		$config['managesieve_host'] = 'tls://%s';
		$config['managesieve_conn_options'] = ['ssl' => ['verify_peer' => false, 'verify_peer_name' => false]];
		$config['managesieve_vacation'] = 1;`, c.Home, n.At("imap"), n.At("sieve")))
	c.Run("cp", "/etc/roundcube/defaults.inc.php", ".")
	jar, _ := cookiejar.New(nil) // never fails
	r := &roundcube{t: t, address: freeport.Addr(t), browser: http.Client{Jar: jar, Timeout: patience}}
	php := c.Start("env", "ROUNDCUBE_CONFIG_DIR="+c.Home, "php", "-S", r.address,
		"-t", "/var/lib/roundcube/public_html")
	php.Until("listening", func() bool { return harness.Answers(r.address) })
	r.ask("_task=login", "")
	r.ask("_task=login&_action=login", "_user=ann@"+domain+"&_pass="+url.QueryEscape(password))
	return r
}

var roundcubeToken = regexp.MustCompile(`"request_token":"(\w+)"`)

// ask returns a page, after posting the form unless that is empty.
func (r *roundcube) ask(query, form string) string {
	r.t.Helper()
	ask := r.browser.Get
	if form != "" {
		ask = func(url string) (*http.Response, error) {
			return r.browser.Post(url, "application/x-www-form-urlencoded",
				strings.NewReader(form+"&_token="+r.token))
		}
	}
	response, err := ask("http://" + r.address + "/?" + query)
	if err != nil {
		r.t.Fatal(err)
	}
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		r.t.Fatalf("%s: %s, %v\n%s", query, response.Status, err, page)
	}
	if m := roundcubeToken.FindSubmatch(page); m != nil {
		r.token = string(m[1])
	}
	return string(page)
}

func TestRoundcubeFilters(t *testing.T) {
	t.Parallel()
	if _, err := os.Stat("/usr/share/roundcube/plugins/managesieve"); err != nil {
		need.Package(t, "Roundcube", "roundcube-sqlite3 roundcube-plugins php-net-sieve")
	}
	n, _ := harness.NewAccessNode(t)
	r := startRoundcube(t, n.Node)
	const filters = "_task=settings&_action=plugin.managesieve"
	r.ask(filters, "")
	n.Has(r.ask(filters+"-save&_framed=1", "_fid=&_name=Grüße&_enabled=1&_join=allof&_header[0]=subject&"+
		"_rule_op[0]=contains&_rule_target[0][]=token&_action_type[0]=fileinto&_action_mailbox[0]=Archive"),
		"Filter saved successfully")
	n.Has(r.ask(filters, ""), "Grüße")
	wantArchived(t, n, 1, 1)

	n.Has(r.ask(filters+"-action&_remote=1", "_act=act&_fid=0"), "disabled successfully")
	wantArchived(t, n, 2, 1)

	n.Has(r.ask(filters+"-vacation&_remote=1", "vacation_status=on&vacation_subject=Away&vacation_reason=Back%0D%0Asoon&"+
		"vacation_datefrom=2030-01-01&vacation_dateto=2030-01-09&vacation_interval=3&vacation_action=keep"),
		"saved successfully")
	n.Has(string(n.Plain("sieve", "show", "ann@"+domain, "roundcube")), "# rule:[Grüße]\r\n", "currentdate", "Away")

	n.Has(r.ask(filters+"-saveraw&_framed=1", "_set=roundcube&rawsetcontent=keep%3B%0Anonsense%3B"),
		`"sieve_errors":[{"line":"2"`)
}

// POP3 and ManageSieve have scopes, login records, metrics, findings and DNS records of their own.
func TestPOP3AndManageSieveAreAdministered(t *testing.T) {
	t.Parallel()
	n, _ := harness.NewAccessNode(t)
	for _, scope := range []string{"pop3", "sieve"} {
		n.Command("only for "+scope, "account", "app-password", "add", "ann@"+domain, scope,
			"--scope", scope, "--password-stdin")
	}
	loginPOP3(t, n.At("pop3"), "only for pop3", "+OK…")
	loginSieve(t, n.Node, "only for sieve", "OK …")
	_, metrics, _ := n.Caller(t).Ask("/metrics")
	n.Has(metrics, "\ntrivet_pop3_sessions 1\n", "\ntrivet_sieve_sessions 1\n")
	loginSieve(t, n.Node, "only for pop3", `NO "User name or password is wrong"`)
	for range 3 {
		loginPOP3(t, n.At("pop3"), "only for sieve", "-ERR [AUTH]…")
	}
	n.Wait("reporting the failing client", func() bool {
		out, _ := n.Try("", "doctor", "--offline") // other findings may fail
		return strings.Contains(string(out), "must be valid for POP3") &&
			strings.Contains(string(out), "offered on port "+harness.Port(n.At("sieve")))
	})
	n.Has(string(n.Plain("sql", "-d", "mail", "-c", "SELECT service || ' ' || outcome FROM login")),
		"pop3 success", "sieve success", "sieve credentials")

	records := strings.Join(strings.Fields(string(n.Plain("domain", "dns", domain))), " ")
	for name, priority := range map[string]int{"pop3": 10, "pop3s": 10, "sieve": 0} {
		n.Has(records, fmt.Sprintf("_%s._tcp.%s. 3600 IN SRV %d 1 %s ", name, domain, priority, harness.Port(n.At(name))))
	}
}
