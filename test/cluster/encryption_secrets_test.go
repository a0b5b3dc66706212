package cluster

import (
	"archive/zip"
	"bytes"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"mime/multipart"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"trivet/internal/testkit/freeport"
	"trivet/internal/testkit/s3test"
	"trivet/test/internal/harness"
)

// TestEncryptedNodeRevealsNothing puts marked values through the features, and looks for them in all
// files of the node: those with a name, and those that it only has open. The plain node shows that
// the search would find each of them.
func TestEncryptedNodeRevealsNothing(t *testing.T) {
	t.Parallel()
	t.Run("plain", func(t *testing.T) {
		t.Parallel()
		p := plantSecrets(t, "")
		if missed := p.missing(p.search()); len(missed) > 0 {
			t.Errorf("even in plain files the search misses: %v", missed)
		}
	})
	t.Run("encrypted", func(t *testing.T) {
		t.Parallel()
		p := plantSecrets(t, harness.NewKeyFile(t))
		p.checkHidden("while it runs")
		p.Kill()
		p.checkHidden("after kill -9")
		p.Start()
		p.checkUsable()
	})
	t.Run("converted", func(t *testing.T) {
		t.Parallel()
		p := plantSecrets(t, "")
		p.Kill()
		p.Must(errors.Join(os.RemoveAll(p.temporary), os.Mkdir(p.temporary, 0o700))) // as systemd does
		p.Run("encryption enable --encryption-key-file "+harness.NewKeyFile(t), `"left":[]`)
		p.checkHidden("after the conversion")
		p.Start()
		p.checkUsable()
		p.Kill()
		p.Run("encryption disable", `"left":[]`)
		for name, content := range p.files() {
			if bytes.HasPrefix(content, []byte(encryptedMagic)) {
				t.Errorf("%s is still encrypted", name)
			}
		}
		p.Start()
		p.checkUsable()
	})
}

const (
	encryptedMagic = "trivet crypt v1\n"
	secretOwner    = "admin@" + domain
)

// planted is a node with marked values.
type planted struct {
	harness.Office
	temporary string            // its TMPDIR
	marks     map[string]string // by what they mark
}

// mark returns a new value. It is random, so compression leaves it as it is among other random bytes.
func (p *planted) mark(what string) string {
	p.marks[what] = "m" + strings.ToLower(rand.Text()[:19])
	return p.marks[what]
}

// noise returns lines of random bytes, with a mark in each.
func noise(mark string, size int) string {
	var text strings.Builder
	for line := make([]byte, 900); text.Len() < size; {
		rand.Read(line)
		for i, b := range line {
			if b == 0 || b == '\r' || b == '\n' {
				line[i] = 'x'
			}
		}
		fmt.Fprintf(&text, "x%s%s\r\n", line, mark)
		mark = strings.Repeat("x", len(mark)) // a repeated mark could be compressed away
	}
	return text.String()
}

func plantSecrets(t *testing.T, keyFile string) *planted {
	n := &harness.Node{T: t, Data: t.TempDir(), Listen: harness.UsualListeners(t), KeyFile: keyFile}
	p := &planted{harness.Office{Node: n}, t.TempDir(), map[string]string{"the node's key": "PRIVATE KEY"}}
	for _, name := range []string{"submission", "sql", "proxy", "cluster"} {
		n.Listen[name] = freeport.Addr(t)
	}
	n.Env = []string{"TMPDIR=" + p.temporary, "SQLITE_TMPDIR=" + p.temporary}
	n.Flags = []string{"--egress-allow", "127.0.0.1", "--log-snapshot", "4MiB", "--sql-idle-time", "10m"}
	n.SetUp()
	n.Start()
	t.Cleanup(n.Kill)
	p.plantMail()
	p.plantCredentials()
	p.plantWeb()
	n.Stop() // saves the logs of sites
	n.Start()
	p.Wait("the search index", func() bool {
		segments, _ := filepath.Glob(filepath.Join(p.Data, "local/search/*.seg"))
		return len(segments) > 0
	})
	p.plantRows()
	p.beginUploads()
	return p
}

func (p *planted) plantMail() {
	message := func(subject, body string) []byte {
		return []byte("From: " + harness.Stranger + "\r\nSubject: " + subject + "\r\n\r\n" + body)
	}
	p.Must(p.Inbound(harness.Stranger, secretOwner, message(p.mark("a subject"), "Hello\r\n")))
	p.Must(p.Inbound(harness.Stranger, secretOwner, message("large", noise(p.mark("a large body"), 140<<10))))
	p.Command(p.mark("a smarthost's password"), "route", "set", "*", freeport.Addr(p.T), "--user", "u", "--password-stdin")
	p.Mail(secretOwner, p.mark("a queued message"), "far@away.example")
	var mbox strings.Builder
	for i := range 250 { // enough for a segment of the search index
		fmt.Fprintf(&mbox, "From a@b.example Mon Jan  1 00:00:00 2024\nSubject: old %d\n\ntext\n\n", i)
	}
	files := harness.SiteFiles{
		"script":                      `if header :is "subject" "` + p.mark("a Sieve script") + `" { keep; }`,
		p.mark("an import's journal"): mbox.String(),
	}.Folder(p.T)
	p.Run("sieve set " + secretOwner + " rules " + files + "/script")
	p.Run("import mbox " + files + "/" + p.marks["an import's journal"] + " --account " + secretOwner)
	p.Groupware(secretOwner, p.mark("an event and a card"))
}

func (p *planted) plantCredentials() {
	p.Command(p.mark("a fetched account's password"), "account", "add", "bob@"+domain, "--password-stdin")
	p.Command(p.marks["a fetched account's password"], "fetch", "add", secretOwner, "imap://"+p.At("imap"),
		"--user", "bob@"+domain, "--password-stdin")
	s3 := s3test.Start(p.T)
	p.marks["the S3 key"] = s3test.Secret
	recipient := p.Value(p.Run("backup key "+p.T.TempDir()+"/key"), "recipient")
	p.RunAgainst(s3, "backup schedule s3://shelf/mail --recipient "+recipient)
	p.Run("account add carl@" + domain + " --password-stdin")
	v := p.Visitor("carl@" + domain)
	page := v.Post("/account/security/totp/new", "current="+password)
	text := strings.ReplaceAll(regexp.MustCompile(`id="totp-secret">([^<]+)`).FindStringSubmatch(page)[1], " ", "")
	p.Has(v.Post("/account/security/totp", "code="+harness.TOTPCode(p.T.(*testing.T), text, 0)), "200 OK")
	p.marks["a TOTP secret"] = text
	// A private RSA key contains the modulus of the public one.
	public := regexp.MustCompile(`k=rsa; p=([^"]{120})`).FindStringSubmatch(p.Run("domain dns " + domain))[1]
	modulus, err := base64.StdEncoding.DecodeString(public)
	p.Must(err)
	p.marks["the DKIM key"] = string(modulus[60:])
}

func (p *planted) plantWeb() {
	p.Site(secretOwner, noise(p.mark("a site's file"), 2<<10))
	p.Command(p.mark("an application's secret"), "site", "set", "home", "--secret", "TOKEN")
	p.Basic(secretOwner, "GET", "home.example", "/"+p.mark("a site's log"), "")
	p.Run("proxy on")
	proxy := &url.URL{Scheme: "http", Host: p.At("proxy"), User: url.UserPassword(secretOwner, password)}
	client := http.Client{Timeout: harness.Patience, Transport: &http.Transport{Proxy: http.ProxyURL(proxy)}}
	request, err := http.NewRequest(p.mark("the proxy's log"), "http://"+freeport.Addr(p.T), nil)
	p.Must(err)
	p.Visitor("").Read(client.Do(request))
	p.Until("proxy log", p.marks["the proxy's log"])
}

// plantRows leaves a large transaction and a cursor open.
func (p *planted) plantRows() {
	p.Run("database add shop --dialect postgresql")
	p.Command("", "sql", "-d", "shop", "-c", "CREATE TABLE t (v text); INSERT INTO t VALUES ('"+p.mark("a row")+"')")
	many := func(mark string) string {
		return "SELECT '" + p.mark(mark) + "' || repeat('x', 1000) || n FROM generate_series(1, 12000) n"
	}
	for _, sql := range []string{
		"BEGIN; INSERT INTO t " + many("a large transaction"),
		"BEGIN; DECLARE c CURSOR FOR " + many("a cursor") + " LIMIT 200",
	} {
		conn, err := p.ConnectSQL("shop")
		p.Must(err)
		p.T.Cleanup(func() { conn.Conn().Close() })
		p.Must(conn.Exec(p.T.Context(), sql).Close())
	}
}

// beginUploads sends the first part of a message, of a mailbox and of a database.
func (p *planted) beginUploads() {
	c, err := harness.DialSMTP(p.At("smtp"))
	p.Must(err)
	p.T.Cleanup(c.Close)
	p.Must(c.Cmd(250, "MAIL FROM:<%s>", harness.Stranger))
	p.Must(c.Cmd(250, "RCPT TO:<%s>", secretOwner))
	p.Must(c.Cmd(354, "DATA"))
	_, err = io.WriteString(c.Conn, "Subject: x\r\n\r\n"+strings.Repeat(p.mark("a spooled message")+"\r\n", 20_000))
	p.Must(err)
	v := p.Visitor(secretOwner)
	p.beginAttachment()
	mailbox := anyMailbox(v)
	for what, path := range map[string]string{"an uploaded mailbox": "/mail/import/file", "an uploaded database": "/sql/shop/files"} {
		body, w := io.Pipe()
		p.T.Cleanup(func() { w.CloseWithError(io.ErrClosedPipe) })
		form := multipart.NewWriter(w)
		go http.DefaultTransport.RoundTrip(p.upload(v, path, form.FormDataContentType(), body))
		p.Must(form.WriteField("mailbox", mailbox))
		file, err := form.CreateFormFile("file", "upload.csv")
		p.Must(err)
		_, err = io.WriteString(file, strings.Repeat(p.mark(what)+"\n", 20_000))
		p.Must(err)
	}
	p.Wait("the uploads on the disk", func() bool {
		large := 0
		for name, content := range p.files() {
			if regexp.MustCompile(`local/(spool/(smtp|message)-|import/upload-|transfer/)`).MatchString(name) && len(content) > 100<<10 {
				large++
			}
		}
		return large >= 3
	})
}

// beginAttachment sends more than net/http keeps in memory and the sockets hold.
func (p *planted) beginAttachment() {
	p.Run("account add dora@" + domain + " --password-stdin") // has her own share of the memory
	v := p.Visitor("dora@" + domain)
	body, w := io.Pipe()
	p.T.Cleanup(func() { w.CloseWithError(io.ErrClosedPipe) })
	form := multipart.NewWriter(w)
	go http.DefaultTransport.RoundTrip(p.upload(v, "/mail/compose", form.FormDataContentType(), body))
	file, err := form.CreateFormFile("files", "large.txt")
	p.Must(err)
	_, err = io.WriteString(file, strings.Repeat(p.mark("an attachment"), 1_200_000))
	p.Must(err)
	if p.KeyFile == "" {
		p.Wait("the attachment on the disk", func() bool { return harness.DiskUse(p.temporary) > 1<<20 })
	}
}

// anyMailbox returns the id of a mailbox that the form for uploads offers.
func anyMailbox(v harness.Visitor) string {
	_, form, _ := strings.Cut(v.Get("/mail/settings/moving"), `action="/mail/import/file"`)
	return regexp.MustCompile(`<option value="([^"]+)"`).FindStringSubmatch(form)[1]
}

func (p *planted) upload(v harness.Visitor, path, contentType string, body io.Reader) *http.Request {
	request, err := http.NewRequest(http.MethodPost, v.URL(path), body)
	p.Must(err)
	request.Header.Set("Content-Type", contentType)
	for _, cookie := range v.Client.Jar.Cookies(request.URL) {
		request.AddCookie(cookie)
	}
	return request
}

// files returns the content of all files in the node's directories, also of deleted ones that it has open.
func (p *planted) files() map[string][]byte {
	files := map[string][]byte{}
	read := func(name, path string) {
		if content, err := os.ReadFile(path); err == nil { // the node may have deleted it since
			files[name] = content
		}
	}
	for _, dir := range []string{p.Data, p.temporary} {
		filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
			if err == nil && e.Type().IsRegular() {
				read(path, path)
			}
			return nil
		})
	}
	descriptors, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", p.Process.Process.Pid))
	for _, path := range descriptors {
		if name, _ := os.Readlink(path); !p.Gone() && strings.HasSuffix(name, " (deleted)") {
			read(name, path)
		}
	}
	return files
}

// search returns the files that have a mark, by what it marks.
func (p *planted) search() map[string]string {
	found := map[string]string{}
	for name, content := range p.files() {
		for what, mark := range p.marks {
			if bytes.Contains(content, []byte(mark)) {
				found[what] = name
			}
		}
	}
	return found
}

func (p *planted) missing(found map[string]string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(p.marks)), func(what string) bool { return found[what] != "" })
}

// plainByDesign matches the files that have no header: SECURITY.md lists those with a name.
var plainByDesign = regexp.MustCompile(`(/raft/[^/]+|-shm|/cluster/(ca.crt|node.crt|peers|port)|` +
	`/(node.toml|encryption.json|lock|stamp|trusted-time)(\.new)?| \(deleted\))$`)

// checkHidden also covers what no mark shows, such as the trigrams of the search index.
func (p *planted) checkHidden(when string) {
	p.T.Helper()
	for what, name := range p.search() {
		p.T.Errorf("%s, %s is readable in %s", when, what, name)
	}
	for name, content := range p.files() {
		if len(content) > 0 && !bytes.HasPrefix(content, []byte(encryptedMagic)) && !plainByDesign.MatchString(name) {
			p.T.Errorf("%s, %s is not encrypted", when, name)
		}
	}
}

// checkUsable reads values back, also through the temporary files of exports and imports.
func (p *planted) checkUsable() {
	p.T.Helper()
	p.Has(p.IMAP(secretOwner, password, "SELECT INBOX", "SEARCH TEXT "+p.marks["a subject"]), "SEARCH 1")
	p.Run("proxy log", p.marks["the proxy's log"])
	v := p.Visitor(secretOwner)
	p.Has(v.Get("/sql/shop/export?format=csv&table=t"), p.marks["a row"])
	p.Has(v.Get("/sql/shop/export?format=sqlite"), "SQLite format 3", p.marks["a row"])

	var archive bytes.Buffer
	files := zip.NewWriter(&archive)
	name, subject := "Box"+rand.Text(), rand.Text()
	box, err := files.Create(name)
	p.Must(err)
	fmt.Fprintf(box, "From a@b.example Mon Jan  1 00:00:00 2024\nSubject: %s\n\ntext\n", subject)
	p.Must(files.Close())
	body, contentType := harness.SiteUpload("mailbox", anyMailbox(v), "old.zip", archive.String())
	v.Read(v.Client.Post(v.URL("/mail/import/file"), strings.TrimPrefix(contentType, "Content-Type: "), strings.NewReader(body)))
	p.Wait("the uploaded mailbox", func() bool {
		return strings.Contains(p.SQL(secretOwner, "SELECT subject FROM message"), subject)
	})
	p.Verify()
}
