package node

import (
	"bytes"
	"errors"
	"html"
	"io"
	"mime/multipart"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"strings"
	"testing"

	"trivet/auth"
	"trivet/internal/testkit/await"
	"trivet/internal/testkit/need"
	"trivet/node/config"
	"trivet/node/nodetest"
	"trivet/storage"
)

// visitor is a user who is logged in to a node's web pages.
type visitor struct {
	*nodetest.SQLFixture
	node   *Node
	client *http.Client
	url    string
}

// newVisitors logs in ann, who owns the databases, and users with write, read and no access.
func newVisitors(
	t *testing.T, change ...func(*config.Settings),
) (ann, writer, reader, other *visitor) {
	t.Helper()
	n, _ := startNode(t, change...)

	verifier, err := auth.NewVerifier("correct horse")
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	must(err)
	var all []*visitor
	for _, name := range []string{"ann", "writer", "reader", "other"} {
		_, err := n.Store.CreateAccount(t.Context(), storage.NewAccount{
			Address:  name + "@example.org",
			Verifier: verifier,
		})

		must(err)
		jar, err := cookiejar.New(nil)
		must(err)

		v := &visitor{&nodetest.SQLFixture{T: t, Store: n.Store, Dir: t.TempDir()}, n, &http.Client{
			Jar: jar,
		}, "http://" + n.Listeners[config.ListenHTTP].Addr().String()}

		response, err := v.client.PostForm(v.url+"/login", url.Values{
			"address":  {name + "@example.org"},
			"password": {"correct horse"},
		})

		must(err)
		response.Body.Close()
		all = append(all, v)
	}

	for name, quota := range map[string]int64{"one": 0, "two": 0, "three": 0, "small": 64 << 10} {
		_, err := n.Store.CreateDatabase(t.Context(), name, "ann@example.org", quota)
		must(err)
	}

	for address, privilege := range map[string]string{
		"writer@example.org": "write",
		"reader@example.org": "read",
	} {
		_, err := n.Store.GrantDatabase(t.Context(), "one", address, privilege)
		must(err)
	}
	return all[0], all[1], all[2], all[3]
}

func (v *visitor) answer(response *http.Response, err error) (*http.Response, string) {
	v.T.Helper()
	if err != nil {
		v.T.Fatal(err)
	}
	defer response.Body.Close()

	body, err := io.ReadAll(response.Body)
	if err != nil {
		v.T.Fatal(err)
	}
	return response, string(body)
}

// download fetches path, and checks that it is an attachment with the given name.
func (v *visitor) download(name, path string) string {
	v.T.Helper()
	response, body := v.answer(v.client.Get(v.url + path))
	if said := response.Header.Get("Content-Disposition"); response.StatusCode != 200 ||
		strings.ReplaceAll(said, `"`, "") != "attachment; filename="+name {
		v.T.Fatalf("%s: %s %q %.300s, want 200 and the attachment %s", path, response.Status, said, body, name)
	}
	return body
}

// upload imports a file, and returns what the page says.
func (v *visitor) upload(database, name, content string, fields ...string) (int, string) {
	v.T.Helper()
	var b bytes.Buffer
	form := multipart.NewWriter(&b)

	part, err := form.CreateFormFile("file", name)
	if err != nil {
		v.T.Fatal(err)
	}

	io.WriteString(part, content)
	for i := 0; i+1 < len(fields); i += 2 {
		form.WriteField(fields[i], fields[i+1])
	}

	form.Close()
	response, body := v.answer(v.client.Post(v.url+"/sql/"+database+"/files",
		form.FormDataContentType(), &b))
	return response.StatusCode, html.UnescapeString(body)
}

func (v *visitor) imports(want, database, name, content string, fields ...string) {
	v.T.Helper()
	if status, body := v.upload(database, name, content, fields...); status != 200 ||
		!strings.Contains(body, want) {
		v.T.Fatalf("import of %s: %d %s, want 200 and %q", name, status, noticeOf(body), want)
	}
}

// refuses checks that importing a file fails with the given status and text.
func (v *visitor) refuses(status int, want, database, name, content string, fields ...string) {
	v.T.Helper()
	got, body := v.upload(database, name, content, fields...)
	if got != status || !strings.Contains(noticeOf(body), want) || strings.Contains(body,
		string(v.node.Dir)) {
		v.T.Errorf("import of %s: %d %s; want %d %q", name, got, noticeOf(body), status, want)
	}
}

// noticeOf returns the notice on a page.
func noticeOf(page string) string {
	page = strings.ReplaceAll(page, `class="notice warn banner"`, "") // every page has those, hidden
	if _, after, ok := strings.Cut(page, `class="notice`); ok {
		notice, _, _ := strings.Cut(after, "</p>")
		return notice
	}
	return page
}

func (v *visitor) read(path string) string {
	v.T.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		v.T.Fatal(err)
	}
	return string(data)
}

// nothingLeft checks that imports and exports have left no temporary files.
func (v *visitor) nothingLeft() {
	v.T.Helper()
	left, err := os.ReadDir(v.node.Dir.Path("local/transfer"))
	if err != nil || len(left) > 0 {
		v.T.Errorf("left behind: %v %v, want none", left, err)
	}
}

// TestConsoleTransfer takes a database through every format and back, in the browser.
func TestConsoleTransfer(t *testing.T) {
	t.Parallel()
	ann, _, _, _ := newVisitors(t)
	ann.imports("4 tables, 8 rows", "one", "a.sqlite",
		ann.read(ann.File("a.sqlite", nodetest.SampleSchema)))

	want := ann.Shown("one", nodetest.SampleQuery)
	if !strings.Contains(want, "three legs") || !strings.Contains(want, "trigger t") {
		t.Errorf("not all is there:\n%s", want)
	}

	ann.imports("4 tables, 8 rows", "two", "b.db",
		ann.download("one.sqlite", "/sql/one/export?format=sqlite"), "parts", "1")
	if got := ann.Shown("two", nodetest.SampleQuery); got != want {
		t.Errorf("by SQLite:\n%s\nwant\n%s", got, want)
	}

	ann.imports("4 tables, 8 rows", "three", "c.sql",
		ann.download("two.sql", "/sql/two/export?format=sql"))
	if got := ann.Shown("three", nodetest.SampleQuery); got != want {
		t.Errorf("by SQL:\n%s\nwant\n%s", got, want)
	}

	table := "id,name,price,code\n1,a,1.5,007\n2,\"b,\"\"c\nd\",2,8\n3,,,9\n"
	ann.imports("1 table, 3 rows", "one", "thing.csv", table)
	if got := ann.download("thing.csv", "/sql/one/export?format=csv&table=thing"); got != table {
		t.Errorf("by CSV: %q, want %v", got, table)
	}

	ann.imports("1 table, 3 rows", "one", "more.CSV", table, "table", "thing", "existing", "add")
	if got := ann.Shown("one",
		"SELECT count(*), sum(id), sum(price), max(typeof(code)), "+
			"sum(name IS NULL) FROM thing"); got != "6 12 7 text 2\n" {
		t.Errorf("twice: %s, want %q", got, "6 12 7 text 2\n")
	}

	ann.imports("1 table, 3 rows", "one", "lone.csv", "a\nx\n\"\"\ny\n")
	for name, path := range map[string]string{
		"lone.csv": "/sql/one/export?format=csv&table=lone&spreadsheet=1",
		"one.csv":  "/sql/one?sql=SELECT+*+FROM+lone&_format=spreadsheet",
	} {
		if got := ann.download(name, path); got != "\ufeff\"a\"\r\n\"x\"\r\n\r\n\"y\"\r\n" {
			t.Errorf("%s: %q, want %q", path, got, "\ufeff\"a\"\r\n\"x\"\r\n\r\n\"y\"\r\n")
		}
	}

	if got := ann.download("lone.csv",
		"/sql/one/export?format=csv&table=lone"); got != "a\nx\n\"\"\ny\n" {
		t.Errorf("one column: %q, want %q", got, "a\nx\n\"\"\ny\n")
	}
	ann.nothingLeft()
}

// A bad file is refused with the reason, and none of it is imported.
func TestConsoleTransferIsRefused(t *testing.T) {
	t.Parallel()
	ann, _, _, _ := newVisitors(t)
	good := ann.read(ann.File("a.sqlite", nodetest.SampleSchema))

	damaged := []byte(good)
	for i := 4096; i < len(damaged); i++ {
		damaged[i] ^= 0x5a
	}

	stolen := ann.Path("stolen")
	ann.refuses(400, "not a SQLite database", "one", "x.sqlite", "hello, this is text")
	ann.refuses(400, "not a SQLite database", "one", "x.sqlite", "")
	ann.refuses(400, "damaged", "one", "x.sqlite", string(damaged))
	ann.refuses(400, "damaged", "one", "x.sqlite", good[:5000])
	ann.refuses(400, "must end in", "one", "x.exe", good)
	ann.refuses(400, "Choose a file", "one", "", "")
	ann.refuses(400, "not authorized", "one", "x.sql",
		"CREATE TABLE x (a); ATTACH '"+stolen+"' AS s; CREATE TABLE s.t (a);")
	ann.refuses(400, "line 2", "one", "x.sql", "CREATE TABLE x (a);\nVACUUM INTO '"+stolen+"'")
	ann.refuses(400, "not a text file", "one", "x.sql", good)
	ann.refuses(400, "its end is missing", "one", "x.sql", "BEGIN; CREATE TABLE x (a);")
	ann.refuses(400, "wrong number of fields", "one", "x.csv", "a,b\n1,2\n3\n")
	ann.refuses(507, "over its quota", "small", "x.sqlite",
		ann.read(ann.File("large.sqlite",
			"CREATE TABLE b (a); INSERT INTO b VALUES (zeroblob(100000));")))

	if _, err := os.Stat(stolen); err == nil {
		t.Error("a dump wrote a file")
	}
	if got := ann.Shown("one", "SELECT count(*) FROM sqlite_schema"); got != "0\n" {
		t.Errorf("something is left: %s, want %q", got, "0\n")
	}

	ann.imports("1 table, 1 row", "one", "x.sql",
		"CREATE TABLE parent (name);INSERT INTO parent VALUES (1)")
	ann.refuses(400, "already exists", "one", "x.sqlite", good)

	if got := ann.Shown("one", "SELECT count(*) FROM sqlite_schema"); got != "1\n" {
		t.Errorf("something is left: %s, want %q", got, "1\n")
	}

	for path, want := range map[string]int{
		"format=exe":                 400,
		"format=csv":                 400,
		"format=sqlite&table=parent": 400,
		"format=csv&table=nowhere":   404,
	} {
		if response, body := ann.answer(
			ann.client.Get(ann.url + "/sql/one/export?" + path)); response.StatusCode != want {
			t.Errorf("%s: %s %s, want %d", path, response.Status, body, want)
		}
	}

	ann.nothingLeft()
}

// Readers may export, and writers may add rows. To other accounts the database appears not to
// exist.
func TestConsoleTransferPrivileges(t *testing.T) {
	t.Parallel()
	ann, writer, reader, other := newVisitors(t)
	ann.imports("1 table, 1 row", "one", "x.sql",
		"CREATE TABLE item (a INTEGER);INSERT INTO item VALUES (1)")

	if got := reader.download("item.csv",
		"/sql/one/export?format=csv&table=item"); got != "a\n1\n" {
		t.Errorf("reader: %q, want %q", got, "a\n1\n")
	}

	reader.refuses(403, "You may not", "one", "item.csv", "a\n2\n")
	writer.refuses(403, "You may not", "one", "new.csv", "a\n2\n")
	writer.refuses(403, "You may not", "one", "x.sql", "CREATE TABLE y (a)")
	writer.imports("1 table, 1 row", "one", "item.csv", "a\n2\n")

	if got := ann.Shown("one",
		"SELECT (SELECT group_concat(a) FROM item), count(*) FROM sqlite_schema"); got !=
		"1,2 1\n" {
		t.Errorf("it is %s, want %q", got, "1,2 1\n")
	}

	for _, path := range []string{"/files", "/export?format=sqlite", "/export?format=exe",
		"/export?format=csv&table=item"} {
		there, page := other.answer(other.client.Get(other.url + "/sql/one" + path))
		not, same := other.answer(other.client.Get(other.url + "/sql/nil" + path))
		if there.StatusCode != 404 || not.StatusCode != 404 || strings.ReplaceAll(page, "one",
			"nil") != strings.ReplaceAll(same, "one", "nil") {
			t.Errorf("%s: %s and %s\n%s\n%s\nwant the same 404 page for both", path, there.Status, not.Status, page, same)
		}
	}

	status, page := other.upload("one", "x.sql", "CREATE TABLE y (a)")
	if not, same := other.upload("nil", "x.sql", "CREATE TABLE y (a)"); status != 404 ||
		not != 404 || strings.ReplaceAll(page, "one", "nil") != strings.ReplaceAll(same,
		"one", "nil") {
		t.Errorf("import: %d %d, want the same 404 page for both", status, not)
	}
	if response, _ := ann.answer(
		ann.client.Get(ann.url + "/sql/mail/files")); response.StatusCode != 404 {
		t.Errorf("mail: %s, want 404", response.Status)
	}

	nobody := &http.Client{
		CheckRedirect: func(*http.Request, []*http.Request) error {
			return http.ErrUseLastResponse
		},
	}

	if response, _ := ann.answer(
		nobody.Get(ann.url + "/sql/one/export?format=sqlite")); response.StatusCode != 303 {
		t.Errorf("without a login: %s, want 303", response.Status)
	}
}

// A file that is too large for one transaction is refused, and can be imported in parts.
func TestConsoleImportInParts(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	ann, _, _, _ := newVisitors(t, func(s *config.Settings) { s.SQLEffectSize = 4 << 20 })
	large := ann.read(ann.File("large.sqlite",
		"CREATE TABLE big (a); WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n "+
			"WHERE i < 40) INSERT INTO big SELECT randomblob(200000) FROM n;"))
	ann.refuses(413, "Commit in parts", "one", "large.sqlite", large)

	if got := ann.Shown("one", "SELECT count(*) FROM sqlite_schema"); got != "0\n" {
		t.Errorf("something is left: %s, want %q", got, "0\n")
	}

	ann.imports("1 table, 40 rows", "one", "large.sqlite", large, "parts", "1")
	if got := ann.Shown("one",
		"SELECT count(*), sum(length(a)), (SELECT count(*) FROM sqlite_schema) FROM big"); got !=
		"40 8000000 1\n" {
		t.Errorf("in parts: %s, want %q", got, "40 8000000 1\n")
	}
}

func TestConsoleAsksAboutDoubtfulTotals(t *testing.T) {
	t.Parallel()
	ann, _, _, _ := newVisitors(t)
	const file = "station,litres\nAral,20\nShell,30\nTotal,50\nEsso,40\n"
	for _, c := range []struct{ fields, want []string }{
		{[]string{"review", "1"}, []string{"Nothing is imported yet", "may be a total", `name="skip-totals"`, `name="keep-all-rows"`}},
		{[]string{"review", "1", "skip-totals", "1"}, []string{"Skipped line 4", `form="import" checked`}},
		{[]string{"table", "whole"}, []string{"Nothing was imported", "Total | 50", "skip-totals=true", "keep-all-rows=true"}},
		{[]string{"table", "whole", "keep-all-rows", "true"}, []string{"Found 4: 4 imported"}},
		{[]string{"skip-totals", "1"}, []string{"Found 4: 3 imported", "Skipped line 4"}},
	} {
		_, page := ann.upload("one", "fuel.csv", file, c.fields...)
		for _, want := range c.want {
			if !strings.Contains(page, want) {
				t.Errorf("with %q, %q is missing: %s", c.fields, want, noticeOf(page))
			}
		}
	}
}

func TestConsoleImportNamesSkippedRows(t *testing.T) {
	t.Parallel()
	ann, _, _, _ := newVisitors(t)
	ann.imports("Found 1: 1 imported", "one", "t.sql",
		"CREATE TABLE t (name, n INTEGER CHECK (n <> 2)); INSERT INTO t VALUES ('a', 1)")

	const file = "name,n\na,2\nb,3\nc\nTotal,5\n"
	_, page := ann.upload("one", "t.csv", file, "skip-invalid", "1")
	for _, want := range []string{"Found 4: 1 imported, 0 already here, 3 skipped.",
		"line 2: the table refuses it: CHECK", "line 4 has 1", "Skipped line 5, a total"} {
		if !strings.Contains(page, want) {
			t.Errorf("%q is missing: %s", want, noticeOf(page))
		}
	}

	ann.imports("Found 4: 3 imported", "one", "u.csv", file, "skip-invalid", "1", "keep-all-rows", "1")
	if got := ann.Shown("one", "SELECT sum(n) FROM t"); got != "4\n" {
		t.Errorf("the sum is %s, want %q", got, "4\n")
	}
}

// A browser that disconnects during an upload leaves no temporary file.
func TestInterruptedUploadLeavesNoFile(t *testing.T) {
	t.Parallel()
	ann, _, _, _ := newVisitors(t)
	body, send := io.Pipe()
	form := multipart.NewWriter(send)

	go func() {
		part, err := form.CreateFormFile("file", "x.csv")
		for err == nil { // until the node has received part of the upload
			_, err = io.WriteString(part, strings.Repeat("a,b\n", 1000))
			if left, _ := os.ReadDir(ann.node.Dir.Path("local/transfer")); len(left) > 0 {
				break
			}
		}
		send.CloseWithError(errors.New("gone"))
	}()

	if response, err := ann.client.Post(ann.url+"/sql/one/files", form.FormDataContentType(),
		body); err == nil {
		t.Errorf("answered: %s, want a failed request", response.Status)
	}

	await.True(t, "the upload is deleted", func() bool {
		left, err := os.ReadDir(ann.node.Dir.Path("local/transfer"))
		return err != nil || len(left) == 0
	})

	if got := ann.Shown("one", "SELECT count(*) FROM sqlite_schema"); got != "0\n" {
		t.Errorf("something is there: %s, want %q", got, "0\n")
	}
}
