package cluster

import (
	"crypto/ecdh"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"trivet/internal/protocol/jmap/jmaptest"
	"trivet/internal/testkit/idptest"
	"trivet/internal/testkit/knot"
	"trivet/internal/testkit/need"
	"trivet/internal/testkit/s3test"
	"trivet/test/internal/harness"
)

// listener stands for a server outside. It notes that it was called, and hangs up.
type listener struct {
	address string
	called  atomic.Bool
}

func newListener(t *testing.T) *listener {
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { socket.Close() })
	l := &listener{address: socket.Addr().String()}
	go func() {
		for conn, err := socket.Accept(); err == nil; conn, err = socket.Accept() {
			l.called.Store(true)
			conn.Close()
		}
	}()
	return l
}

// outside holds the address of a server for each feature.
type outside map[string]string

const billingApp = `export default {
	fetch: (request, env) => fetch(env.REQUEST).catch(error => new Response(error.message)),
	scheduled: (event, env) => fetch(env.CRON),
}`

// useEveryFeature makes a node from newEntangledNode depend on every kind of server.
func useEveryFeature(t *testing.T, n harness.Office, s3 *s3test.Server) outside {
	at := outside{}
	for name := range strings.FieldsSeq("smarthost hook alert cron request upstream clamd rspamd acme push jmap proxy other") {
		at[name] = newListener(t).address
	}
	at["dns"] = knot.Start(t, map[string][]string{"a.example": {"mail A 127.0.0.1"}}).Address
	feed := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nEND:VCALENDAR\r\n")
	}))
	t.Cleanup(feed.Close)
	at["calendar"] = feed.URL
	at["fetch"] = n.At("imap")
	directory, provider := idptest.NewDirectory(t), idptest.NewProvider(t, idptest.Keycloak, password)
	at["ldap"], at["oidc"] = directory.URL, provider.URL
	files := harness.SiteFiles{"ca.pem": directory.CA, "alert": "http://" + at["alert"]}.Folder(t)
	for _, line := range []string{
		"route set * " + at["smarthost"] + " --tls none",
		"webhook add " + peopleZelda + " crm http://" + at["hook"] + " --event mail.received",
		"alert set --every 1s --ntp " + at["other"] + " --webhook " + files + "/alert",
		"site add billing --host billing.example",
		"site deploy billing " + harness.SiteFiles{"app.js": billingApp}.Folder(t),
		"site set billing --cron @hourly CRON=http://" + at["cron"] + " REQUEST=http://" + at["request"],
		"site add proxied --host proxied.example --proxy http://" + at["upstream"],
		"spam settings --greylist off --require-scan off --clamd " + at["clamd"] + " --rspamd http://" + at["rspamd"],
		"fetch add boss@b.example imap://" + at["fetch"] + " --user " + peopleBob + " --password-stdin",
		"certificate acme --agree --name mail.a.example --directory https://" + at["acme"],
		"calendar subscribe " + peopleBob + " Holidays " + feed.URL,
		"database add shop --owner " + peopleBob,
		"database outbox shop --send-from " + peopleBob,
		"schedule set " + peopleBob + " shop Stock --sql VALUES(1) --cron @hourly",
		"proxy on",
		"domain add ldap.example",
		"domain add oidc.example",
		"sso oidc oidc.example --client-id trivet --client-secret-stdin --issuer " + provider.Issuer,
	} {
		n.Run(line)
	}
	n.Command(idptest.Password, "sso", "ldap", "ldap.example", "--url", directory.URL, "--ca", files+"/ca.pem",
		"--base", idptest.Base, "--bind-dn", idptest.BindDN, "--bind-password-stdin", "--create")
	n.Command(knot.Key, "domain", "provider", "set", "a.example", "rfc2136", "--credentials", "-",
		"--server", at["dns"], "--name-server", at["dns"])
	n.RunAgainst(s3, "storage tier s3://shelf/old --after 0s")
	n.Wait("tiering", func() bool { return !strings.Contains(n.Run("storage tier"), `"messages":0,`) })
	n.RunAgainst(s3, "backup schedule s3://shelf/backups --continuous --plain")
	n.ShippedSecond()
	return at
}

// provoke does what makes an active server connect to the outside.
func provoke(n harness.Office, at outside) {
	subscribeToPush(n, at)
	askProxy(n, at["proxy"])
	n.Mail(peopleBob, "invoice", "customer@far.example", peopleZelda)
	err := n.Inbound(harness.Stranger, peopleZelda, harness.PlainMessage(harness.Stranger, peopleZelda, "question"))
	n.Has(fmt.Sprint(err), "451 ") // the scanners do not answer
	n.Basic(peopleBob, "GET", "billing.example", "/", "")
	n.Basic(peopleBob, "GET", "proxied.example", "/", "")
	n.IMAP("ann@ldap.example", idptest.Password)
	n.Asks("/login/sso?address=ann@oidc.example")
	n.Asks("/metrics")
	for _, line := range []string{
		"doctor --ntp " + at["other"] + " --reach " + at["other"],
		"domain check a.example",
		"domain publish a.example --apply",
		"sso sync",
		"calendar refresh " + peopleBob + " Holidays",
		"schedule run " + peopleBob + " shop Stock",
		"alert test",
	} {
		n.Outcome(strings.Fields(line)...)
	}
}

// subscribeToPush subscribes a browser and a JMAP client. A server greets each with a push.
func subscribeToPush(n harness.Office, at outside) {
	key, err := ecdh.P256().GenerateKey(rand.Reader)
	n.Must(err)
	encode := base64.RawURLEncoding.EncodeToString
	n.Visitor(peopleZelda).Post("/account/notifications",
		"endpoint=https://"+at["push"]+"/&p256dh="+encode(key.PublicKey().Bytes())+"&auth="+encode(make([]byte, 16)))
	jmaptest.NewClient(n.T, n.URL(""), peopleZelda, password).
		Call(`PushSubscription/set {"create": {"a": {"deviceClientId": "d", "url": "https://` + at["jmap"] + `/"}}}`)
}

// askProxy requests a page and a tunnel through the forward proxy.
func askProxy(n harness.Office, address string) {
	proxy := &url.URL{Scheme: "http", Host: n.At("proxy"), User: url.UserPassword("admin@"+domain, password)}
	client := http.Client{Timeout: harness.Patience,
		Transport: &http.Transport{Proxy: http.ProxyURL(proxy), DisableKeepAlives: true}}
	for _, scheme := range []string{"http://", "https://"} {
		if response, err := client.Get(scheme + address); err == nil {
			response.Body.Close()
		}
	}
}

// startTraced starts a node, and returns a function that lists the ports that it has connected to.
func startTraced(t *testing.T, n harness.Office) (ports func() []string) {
	trace := filepath.Join(t.TempDir(), "trace")
	script := fmt.Sprintf("#!/bin/sh\nexec %s -D -f --seccomp-bpf -e trace=connect -e signal=none -o %s %s \"$@\"\n",
		need.Program(t, "strace"), trace, n.Program())
	n.Binary = trace + ".sh"
	// A child writes the script: a file that this process has open cannot be run while other tests fork.
	n.Must(harness.Run(t, "sh", "-c", `printf %s "$1" >"$0" && chmod +x "$0"`, n.Binary, script))
	n.Launch()
	n.Binary = ""
	n.Wait("ready", n.Ready)
	return func() (all []string) {
		calls, err := os.ReadFile(trace)
		n.Must(err)
		for _, call := range regexp.MustCompile(`port=htons\((\d+)`).FindAllSubmatch(calls, -1) {
			all = append(all, string(call[1]))
		}
		slices.Sort(all)
		return slices.Compact(all)
	}
}

func TestTrialContactsNobody(t *testing.T) {
	t.Parallel()
	s3, original := s3test.Start(t), newEntangledNode(t)
	at := useEveryFeature(t, original, s3)
	original.Stop()

	var writes atomic.Int64
	s3.Inject(func(w http.ResponseWriter, r *http.Request, server http.Handler) { // the credentials only read
		if r.Method != http.MethodGet && r.Method != http.MethodHead {
			writes.Add(1)
			http.Error(w, "<Error><Code>AccessDenied</Code></Error>", http.StatusForbidden)
			return
		}
		server.ServeHTTP(w, r)
	})
	n := beside(t)
	n.RunAgainst(s3, "restore s3://shelf/backups --test --tier keep")
	// The command has tried to keep its backup from being pruned.
	writes.Store(0)
	n.Env = []string{"TRIVET_CLOCK_FILE=" + harness.SiteFiles{"clock": "26h"}.Folder(t) + "/clock"} // all jobs are due
	n.Flags = slices.Concat(n.Flags, harness.AllowLoopback, []string{"--resolver", at["dns"]})
	ports := startTraced(t, n)
	n.Run("webhook set " + peopleZelda + " crm --paused=false")
	provoke(n, at)
	n.Has(n.IMAP(peopleBob, password, "SELECT INBOX", "FETCH 1 BODY[]"), "Subject: order")
	n.Has(n.Visitor(peopleBob).Get("/mail"), "test restore", "!trivet activate")
	n.Has(doctor(n), "test restore", "trivet activate")
	for _, line := range []string{"backup " + t.TempDir(), "storage tier --off", "certificate obtain"} {
		n.Refuses(line, "trivet activate")
	}
	awaitHousekeeping(n)
	if got := ports(); !slices.Equal(got, []string{harness.Port(s3.URL)}) || writes.Load() > 0 {
		t.Fatalf("%d writes to %s, and connections to the ports %v of %v", writes.Load(), s3.URL, got, at)
	}

	n.Run("activate", `"was":"trial"`)
	n.Has(n.Visitor(peopleBob).Get("/mail"), "!test restore")
	provoke(n, at)
	for name, address := range at {
		n.Wait("connecting for "+name, func() bool { return slices.Contains(ports(), harness.Port(address)) })
	}
}

func TestTrialLetsNothingExpire(t *testing.T) {
	t.Parallel()
	original, shelf := harness.NewOffice(t, "ann@a.example", "bob@b.example"), t.TempDir()
	leaveExpiringData(original)
	original.BackUp(shelf)
	n := beside(t)
	n.Refuses("restore "+shelf+" --test --database ledger", "whole node")
	n.Refuses("restore "+shelf+" --test --tier "+t.TempDir(), "writes to no tier")
	n.Run("restore "+shelf+" --test", `"trial":true`)
	n.Start()
	n.Later(17520 * time.Hour)
	checkExpiringData(n, "")
	n.Run("activate")
	checkExpiringData(n, "!")
	n.Stop()
	n.Has(n.Log.String(), "test restore")
}
