package compat

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"trivet/internal/testkit/freeport"
	"trivet/test/internal/harness"
)

// storedState is the data directory of a node of a feature level, as a killed process left it. A
// release with another level adds a state of its own, and goes on opening the earlier ones.
const storedState = "testdata/state-level-%d.tar.zst"

const storedMails = 6

// storedMail is a message in the stored state.
func storedMail(i int) harness.Mail { return harness.NewMail(uint64(i)+1, 3000, "ann@"+domain) }

// TestStoredState opens each stored state, with a log that has more than the files, and finds all that was put into it.
// TRIVET_STORE_STATE=FILE makes a new one.
func TestStoredState(t *testing.T) {
	t.Parallel()
	if file := os.Getenv("TRIVET_STORE_STATE"); file != "" {
		storeState(t, file)
		return
	}
	for level := 5; level <= newestLevel; level++ {
		t.Run(fmt.Sprint(level), func(t *testing.T) { openStored(t, level) })
	}
}

func openStored(t *testing.T, level int) {
	n := &harness.Node{T: t, Data: filepath.Join(t.TempDir(), "data"), Listen: harness.UsualListeners(t)}
	n.Listen["https"] = freeport.Addr(t)
	n.Listen["sql"] = freeport.Addr(t)
	unpack(t, fmt.Sprintf(storedState, level), n.Data)
	n.Flags = []string{"--listen", n.ListenFlag()}
	n.Start()
	t.Cleanup(n.Stop)

	// Unpacked files are a copy. Whichever release has stored them, one command resumes the outboxes.
	harness.Office{Node: n}.Run("activate --release", `!"what":"the outbox of desk"`, `!"inactive"`, `!"inherited"`)

	var mails []harness.Mail
	for i := range storedMails {
		mails = append(mails, storedMail(i))
	}
	n.CheckInbox("ann", mails)
	if got := fmt.Sprint(n.MustSQL("SELECT a FROM t ORDER BY a")); got != "[[1] [2]]" {
		t.Errorf("the database has %s", got)
	}
	ann := n.RawIMAP("ann")
	for command, want := range map[string]string{
		"GETMETADATA INBOX (/private/comment)": "from level 5",
		"LIST \"\" Work/%":                     "Work/2026",
	} {
		if reply := ann.Command("%s", command); !bytes.Contains(reply, []byte(want)) {
			t.Errorf("%s: %s", command, reply)
		}
	}
	if list := n.Command("", "database", "list"); !bytes.Contains(list, []byte("quarantine")) {
		t.Errorf("no database is quarantined: %s", list)
	}
	if level >= 6 {
		findLevel6(n)
		n.Command("", "sso", "rotate") // reads one key, and from level 7 the one before it
	}
	if level >= 8 {
		harness.FindPostgreSQL(n, "exact")
		n.AppendReply("Work/2026", 3) // only the stored index knows the thread of its parent
		if ids := n.ThreadIDs("Work/2026"); len(ids) != 3 || len(slices.Compact(ids)) != 1 {
			t.Errorf("a chain of three replies has the threads %v", ids)
		}
	}
	if level >= 9 {
		findLevel9(n)
	}
	if level >= 10 {
		findLevel10(n)
	}
	if level >= 11 {
		harness.AppSays(n, "site settings", "login."+domain)
	}
	if level >= 12 {
		findSubmission(n)
		findInbox(n)
		findOutbox(n)
		findName(n)
		findFailover(n)
		findAlias(n)
		findWorkerd(n)
		findTransactions(n)
		findSchemas(n)
		findGIN(n)
		findPartitions(n)
		findTypes(n)
		findHstore(n)
		findCorrection(n)
		findWeights(n)
		findBackups(n)
	}
	if level >= 13 {
		findLevels(n, level)
	}
	if level >= 14 {
		findHeld(n)
		findRoutes(n)
		findRepeats(n)
	}
	if level >= 15 {
		findGate(n)
		findStaff(n)
	}
	if level >= 16 {
		findAssistant(n)
		findPreferred(n)
	}
	if level >= 17 {
		findKeepers(n)
	}
	if level >= 19 {
		findNotes(n)
		findSwitch(n)
		findAccess(n)
	}
	if level >= 20 {
		findChallenge(n)
		findExcept(n)
		findFollow(n)
	}
	if level >= 21 {
		findLevel21(n)
		findImported(n)
	}
	n.Verify()
}

// storeLevel9 leaves its source of mail paused, so that the stored state connects to nothing.
func storeLevel9(n *harness.Node) {
	n.Command("", "domain", "set", domain, "--directory", "off")
	n.Command(password, "fetch", "add", "admin@"+domain, "imap://"+n.At("imap"), "--user", "ann@"+domain,
		"--password-stdin", "--new-only")
	n.Command("", "fetch", "run", "admin@"+domain, n.FirstSource())
	n.Command("", "fetch", "set", "admin@"+domain, n.FirstSource(), "--paused")
	script := harness.SiteFiles{"main": `require ["duplicate", "fileinto", "mailbox"];
		if allof (address :domain "from" "elsewhere.example", not duplicate) { fileinto :create "Kept"; }`}
	n.Command("", "sieve", "set", "admin@"+domain, "main", filepath.Join(script.Folder(n.T), "main"), "--activate")
	harness.SendAll(n.T, n.At("smtp"), 1, []harness.Mail{harness.NewMail(1, 3000, "admin@"+domain)})
	n.Command("", "sso", "oauth", "on")
	harness.Office{Node: n}.OAuthApp("ann@"+domain, "_open").LogIn("mail", "laptop")
}

func findLevel9(n *harness.Node) {
	harness.WantAll(n.T, n.Outcome("domain", "list"), `"no_directory":true`)
	harness.WantAll(n.T, n.Outcome("fetch", "list"), "ann@"+domain, `"paused":true`)
	harness.WantAll(n.T, n.Outcome("sso", "client", "list"), `"oauth":true`)
	// The node starts from a copy of its directory, which revokes the device as a restore does.
	harness.WantAll(n.T, n.Outcome("account", "device", "list", "ann@"+domain), `"devices":[]`)
	harness.SendAll(n.T, n.At("smtp"), 1, []harness.Mail{harness.NewMail(2, 3000, "admin@"+domain)})
	if filed := n.MailboxSize("admin", "Kept"); filed != 2 {
		n.T.Errorf("the stored script has filed %d messages", filed)
	}
}

// storedCollections are the items of a calendar and of an address book, by their command.
var storedCollections = map[string]string{
	"calendar": "BEGIN:VCALENDAR\nVERSION:2.0\nBEGIN:VEVENT\nUID:a\nDTSTAMP:20260101T000000Z\n" +
		"DTSTART:20260105T090000Z\nRRULE:FREQ=WEEKLY\nSUMMARY:Kept\nEND:VEVENT\nEND:VCALENDAR\n",
	"addressbook": "BEGIN:VCARD\nVERSION:3.0\nUID:b\nFN:Kept\nEND:VCARD\n",
}

func storeLevel6(n *harness.Node) {
	dir := harness.SiteFiles(storedCollections).Folder(n.T)
	for kind := range storedCollections {
		n.Command("", kind, "add", "ann@"+domain, "Club")
		n.Command("", kind, "import", "ann@"+domain, filepath.Join(dir, kind), "--into", "Club")
	}
	n.Command("", "site", "add", "club", "--host", harness.SiteHost)
	n.Command("sesame-1", "site", "set", "club", "--secret", "KEY")
	harness.SiteDeploy(n, harness.SiteFiles{"app.ts": harness.AppEvaluator, "public/kept.txt": "Kept",
		"migrations/1.sql": "CREATE TABLE t AS SELECT 6;"})
	n.Command(password, "account", "add", "before@"+domain, "--password-stdin")
	n.Command("", "account", "rename", "before@"+domain, "after@"+domain)
	n.Command("", "archive", "hold", "ann@"+domain, "case-6")
	n.Command("", "api", "token", "add", "inventory", "read")
	n.Command("", "sso", "client", "add", "wiki", "https://wiki.example/callback",
		"--issuer", "https://mail."+domain)
}

func findLevel6(n *harness.Node) {
	for kind := range storedCollections {
		file := filepath.Join(n.T.TempDir(), kind)
		n.Command("", kind, "export", "ann@"+domain, "Club", file)
		if text, err := os.ReadFile(file); !bytes.Contains(text, []byte(":Kept")) {
			n.T.Errorf("%s: %q, %v", kind, text, err)
		}
	}
	v := harness.NewSiteVisitor(n)
	v.Get("/kept.txt").Is(200, "Kept")
	v.Post("/", "return [await sql('SELECT * FROM t').raw(), env.KEY]").Is(200, `[[6]],"sesame-1"`)
	n.RawIMAP("before").Close()
	harness.AppSays(n, "archive list", "case-6")
	harness.AppSays(n, "api token list", "inventory")
	harness.AppSays(n, "sso client list", "wiki")
}

// storeState fills a node and packs what is left when it is killed.
func storeState(t *testing.T, file string) {
	n := harness.NewNode(t, "ann")
	n.Command("", "database", "add", "shop", "--dialect", "auto")
	n.MustSQL("CREATE TABLE t (a)", "INSERT INTO t VALUES (1)")
	n.Command("", "database", "add", "broken", "--dialect", "auto")
	n.Command("", "sql", "-d", "broken", "-c", "CREATE TABLE t (a)")
	n.Stop()
	n.Env = []string{"TRIVET_FAILPOINT=storage.database.apply=eio@1-2"}
	n.Start()
	if _, err := n.Try("", "sql", "-d", "broken", "-c", "INSERT INTO t VALUES (1)"); err == nil {
		t.Error("a change that no node has was acknowledged")
	}
	n.Stop() // the files have all so far, the log alone what comes now
	n.Env, n.Flags = nil, append(n.Flags, harness.AllowLoopback...)
	n.Listen["https"] = freeport.Addr(t)
	n.Flags = slices.Concat(n.Flags, strangersResolver(t), []string{"--listen", n.ListenFlag()})
	n.Start()
	n.MustSQL("INSERT INTO t VALUES (2)")
	storeLevel6(n)
	harness.StorePostgreSQL(n, "exact")
	n.Command("", "sso", "rotate")
	for i := range storedMails {
		harness.SendAll(t, n.At("smtp"), 1, []harness.Mail{storedMail(i)})
	}
	storeLevel9(n)
	storeLevel10(n)
	n.Command("", "site", "settings", "--login-names", "login."+domain)
	storeSubmission(n)
	storeInbox(n)
	storeOutbox(n)
	storeName(n)
	storeFailover(n)
	storeAlias(n)
	storeWorkerd(n)
	storeTransactions(n)
	storeSchemas(n)
	storeGIN(n)
	storePartitions(n)
	storeTypes(n)
	storeHstore(n)
	storeCorrection(n)
	storeWeights(n)
	storeLevels(n)
	storeGate(n)
	storeHeld(n)
	storeRoutes(n)
	storeStaff(n)
	storeAssistant(n)
	storePreferred(n)
	storeKeepers(n)
	storeNotes(n)
	storeSwitch(n)
	storeFollow(n)
	storeAccess(n)
	storeRepeats(n)
	storeChallenge(n)
	storeExcept(n)
	storeLevel21(n)
	storeImported(n)
	storeBackups(n)
	ann := n.RawIMAP("ann")
	ann.Command("CREATE Work/2026")
	n.AppendReply("Work/2026", 1)
	n.AppendReply("Work/2026", 2)
	n.Command("", "account", "add", "former@"+domain)
	n.Command("", "account", "remove", "former@"+domain)
	ann.Command(`SETMETADATA INBOX (/private/comment "from level 5")`)
	ann.Command(`GENURLAUTH "imap://ann%%40%s@mail.test/INBOX/;UID=1;URLAUTH=anonymous" INTERNAL`, domain) // makes the mailbox's key
	n.Kill()
	if err := pack(n.Data, file); err != nil {
		t.Fatal(err)
	}
}

// pack makes an archive of a data directory, without what a node makes anew.
func pack(dir, file string) (err error) {
	out, err := os.Create(file)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, out.Close()) }()
	squeezed, err := zstd.NewWriter(out, zstd.WithEncoderLevel(zstd.SpeedBestCompression))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, squeezed.Close()) }()
	files := tar.NewWriter(squeezed)
	defer func() { err = errors.Join(err, files.Close()) }()
	return filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		name, _ := filepath.Rel(dir, path)
		switch {
		case err != nil:
			return err
		case name == "local", name == "lock", entry.Type() == fs.ModeSocket, strings.HasSuffix(name, "-shm"):
			if entry.IsDir() {
				return fs.SkipDir
			}
			return nil
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		head, err := tar.FileInfoHeader(info, "")
		if err != nil {
			return err
		}
		head.Name, head.Uname, head.Gname = filepath.ToSlash(name), "", ""
		if err := files.WriteHeader(head); err != nil || entry.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		if err == nil {
			_, err = files.Write(data)
		}
		return err
	})
}

// unpack unpacks the files of an archive; if parts are given, those whose names begin so.
func unpack(t *testing.T, archive, dir string, parts ...string) {
	t.Helper()
	packed, err := os.Open(archive)
	if err != nil {
		t.Fatal(err)
	}
	defer packed.Close()
	plain, err := zstd.NewReader(packed)
	if err != nil {
		t.Fatal(err)
	}
	defer plain.Close()
	files := tar.NewReader(plain)
	for {
		head, err := files.Next()
		if errors.Is(err, io.EOF) {
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		wanted := func(part string) bool { return strings.HasPrefix(head.Name, part) }
		if parts != nil && !slices.ContainsFunc(parts, wanted) {
			continue
		}
		if err := extract(files, head, filepath.Join(dir, head.Name)); err != nil {
			t.Fatal(err)
		}
	}
}

func extract(content io.Reader, head *tar.Header, path string) error {
	if head.Typeflag == tar.TypeDir {
		return os.MkdirAll(path, 0o700)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, content)
	return errors.Join(err, file.Close())
}
