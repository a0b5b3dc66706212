package mail

import (
	"bytes"
	"fmt"
	"io"
	"log"
	"maps"
	"mime/multipart"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/emersion/go-imap/v2"
	"github.com/emersion/go-imap/v2/imapserver"
	"github.com/emersion/go-imap/v2/imapserver/imapmemserver"

	"trivet/test/internal/harness"
)

// fileKind is a kind of file that can be imported. In its texts, USER stands for the name of the row's own account.
type fileKind struct {
	file      string
	entrances []entrance
	stored    func(importRow) string
	edit      func(importRow)

	clean, edited string // what is stored after the first import, and after the edit and a second one
	variants      []fileVariant
}

// entrance imports a file, and returns what the user is told.
type entrance struct {
	name  string
	bring func(r importRow, file string) string
}

// fileVariant gives the clean file's result. With a cause, it stores nothing, and the answer names that cause.
type fileVariant struct{ name, file, cause string }

// importRow is one run of the table, with an account of its own.
type importRow struct {
	harness.Office
	user  string
	token string // of the API
	old   *imapmemserver.Server
	oldAt string
}

// TestImportsAreRightAndRepeatable takes each kind of file through each pair of its entrances, with an edit between,
// and its variants through each entrance in turn.
func TestImportsAreRightAndRepeatable(t *testing.T) {
	t.Parallel()
	n := harness.Office{Node: harness.FetchingNode(t)}
	base := importRow{Office: n, token: n.Value(n.Run("api token add import accounts"), "token")}
	base.old, base.oldAt = serveOldIMAP(t)

	rows := 0
	run := func(name string, check func(*testing.T, importRow)) {
		r := base
		rows++
		r.user = fmt.Sprint("u", rows, "x")
		n.Command(password, "account", "add", r.address(), "--password-stdin")
		n.Step(name, func(t *testing.T) { check(t, r) })
	}

	kinds := rowKinds(t)
	maps.Copy(kinds, fileKinds)
	for name, kind := range kinds {
		for _, first := range kind.entrances {
			for _, second := range kind.entrances {
				run(name+"/"+first.name+" then "+second.name, func(t *testing.T, r importRow) {
					r.check(kind, first.bring(r, r.own(kind.file)), kind.clean)
					kind.edit(r)
					r.check(kind, second.bring(r, r.own(kind.file)), kind.edited)
				})
			}
		}

		for i, v := range kind.variants {
			run(name+"/"+v.name, func(t *testing.T, r importRow) {
				want, through := kind.clean, kind.entrances[i%min(len(kind.entrances), 2)]
				if v.cause != "" {
					want = kind.stored(r)
				}
				r.check(kind, r.Has(through.bring(r, r.own(v.file)), v.cause), want)
			})
		}
	}

	run("a loss is accepted on the page", func(t *testing.T, r importRow) {
		answer := r.upload(r.Visitor(r.address()), "/mail/contacts", "Name,Email\nIda Fox,ida@far.example,Ulm\n", "partial", "1")
		r.check(fileKinds["vCard"], answer, fileKinds["vCard"].clean)
	})
}

var fileKinds = map[string]fileKind{
	"mail": {
		file: mailFile,
		entrances: []entrance{
			{"command", func(r importRow, file string) string {
				return r.command("import mbox --account "+r.address(), "Inbox", file)
			}},
			{"page", func(r importRow, file string) string {
				v := r.Visitor(r.address())
				inbox := regexp.MustCompile(`name="mailbox"><option value="(\d+)"`).FindStringSubmatch(v.Get(harness.MovingPage))
				answer := r.upload(v, "/mail/import/file", file, "mailbox", inbox[1])
				r.Wait("done with the import", func() bool { return !strings.Contains(v.Get(harness.MovingPage), "/mail/import/stop") })
				return answer
			}},
			{"IMAP", func(r importRow, file string) string {
				return r.Run("import imap " + r.oldServer(file) + " --account " + r.address())
			}},
			{"fetch", func(r importRow, file string) string {
				source := r.address() + " " + r.Value(r.Run("fetch add "+r.address()+" "+r.oldServer(file)), "id")
				r.Wait("fetched", func() bool { _, err := r.Try("", strings.Fields("fetch run "+source)...); return err == nil })
				return r.Run("fetch remove " + source)
			}},
		},
		stored: func(r importRow) string {
			answer := r.IMAP(r.address(), password, "EXAMINE INBOX", "FETCH 1:* (FLAGS ENVELOPE)", "EXAMINE Archive", "FETCH 1:* ENVELOPE")
			return found(answer, `READ-ONLY|\d FETCH \(FLAGS \(\\Flagged|"(one|two|three)"`)
		},
		edit: func(r importRow) {
			r.RawIMAP(r.user).Must("SELECT INBOX", `STORE 3 +FLAGS (\Flagged)`, `STORE 2 +FLAGS (\Deleted)`, "EXPUNGE", "MOVE 1 Archive")
		},
		clean:  `READ-ONLY "one" "two" "three" READ-ONLY`,
		edited: `READ-ONLY 1 FETCH (FLAGS (\Flagged "three" READ-ONLY "one"`,
		variants: []fileVariant{
			{"CRLF", withCRLF(mailFile), ""},
			{"empty lines at the end", mailFile + "\n\n", ""},
			{"no mail", "one,two\n", "mbox"},
		},
	},

	"calendar": {
		file:      calendarFile,
		entrances: collectionEntrances("calendar", "/calendar"),
		stored:    func(r importRow) string { return found(r.exported("calendar"), `(?im)^(SUMMARY|DTSTART).*\w`) },
		edit:      func(r importRow) { r.editByDAV("calendars/"+r.address()+"/calendar/", "Party", "Feast") },
		clean:     "DTSTART:20300107T100000Z SUMMARY:Party",
		edited:    "DTSTART:20300107T100000Z SUMMARY:Feast",
		variants: []fileVariant{
			{"CRLF", withCRLF(calendarFile), ""},
			{"empty lines", strings.ReplaceAll(calendarFile, "\n", "\n\n"), ""},
			{"lower case", strings.NewReplacer("SUMMARY", "summary", "BEGIN:VEVENT", "begin:vevent").Replace(calendarFile), ""},
			{"folded", strings.Replace(calendarFile, "Party", "Pa\n rty", 1), ""},
			{"a broken line", strings.Replace(calendarFile, "Party", "Pa\nrty", 1), lossRefused},
			{"an unknown zone", strings.Replace(calendarFile, ":20300107T100000Z", ";TZID=Moon:20300107T100000", 1), lossRefused},
		},
	},

	"vCard": contactKind(cardFile,
		fileVariant{"CRLF", withCRLF(cardFile), ""},
		fileVariant{"no UID", strings.Replace(cardFile, "UID:ida\n", "", 1), ""},
		fileVariant{"lower case", strings.NewReplacer("BEGIN:VCARD", "begin:vcard", "FN", "fn").Replace(cardFile), ""},
		fileVariant{"a broken line", strings.Replace(cardFile, "Ida Fox", "Ida\nFox", 1), lossRefused},
	),

	"contacts in CSV": contactKind("Name,Email\nIda Fox,ida@far.example\n",
		fileVariant{"semicolons", "Name;Email\r\nIda Fox;ida@far.example\r\n", ""},
		fileVariant{"case and empty rows", "NAME,EMAIL\n\nIda Fox,ida@far.example\n,\n", ""},
		fileVariant{"a title row", "Customers\nName,Email\nIda Fox,ida@far.example\n", ""},
		fileVariant{"a surplus cell", "Name,Email\nIda Fox,ida@far.example,Ulm\n", lossRefused},
	),

	"aliases": {
		file: "pay.USER USER, ann@" + domain + "\n",
		entrances: []entrance{{"command", func(r importRow, file string) string {
			return r.command("alias import", "virtual", strings.ReplaceAll(file, r.user, r.address()))
		}}},
		stored: func(r importRow) string {
			return found(r.Run("alias list --search pay."+r.user), `"(ann|`+r.user+`)@`)
		},
		edit:   func(r importRow) { r.Run("alias set pay." + r.address() + " ann@" + domain) },
		clean:  `"ann@ "USER@`,
		edited: `"ann@`,
		variants: []fileVariant{
			{"CRLF, a comment and empty lines", "# aliases\r\n\r\npay.USER\tUSER ann@" + domain + "\r\n", ""},
			{"case and a continued line", "PAY.USER USER,\n  Ann@" + domain + "\n", ""},
			{"no target", "pay.USER\n", "no target"},
		},
	},

	"accounts": {
		file: accountFile,
		entrances: []entrance{
			{"command", func(r importRow, file string) string { return r.command("account import", "users.csv", file) }},
			{"page", func(r importRow, file string) string {
				return r.upload(r.Visitor("admin@"+domain), "/admin/accounts/import", file, "do", "import-apply")
			}},
			{"API", func(r importRow, file string) string {
				return r.Visitor("").Bearing(r.token, "/api/v1/admin/account/import", `{"csv":"`+harness.Base64Of(file)+`"}`)
			}},
		},
		stored: func(r importRow) string {
			return found(r.Run("account list --search "+r.user)+r.Run("alias list --search "+r.user),
				`Jan Ott|Jan Neu|"disabled":true|"quota_messages":77|"bills`)
		},
		edit: func(r importRow) {
			r.Command("", "account", "set", r.address(), "--name", "Jan Neu", "--quota-messages", "77")
		},
		clean:  `"bills "disabled":true Jan Ott`,
		edited: `"bills "disabled":true "quota_messages":77 Jan Ott`,
		variants: []fileVariant{
			{"semicolons and CRLF", withCRLF(strings.ReplaceAll(accountFile, ",", ";")), ""},
			{"a title and empty rows", "Users\n\n" + accountFile + ",,,\n", ""},
			{"case", strings.NewReplacer("True", "TRUE", "Display name", "DISPLAY NAME").Replace(accountFile), ""},
			{"a foreign address", strings.Replace(accountFile, "smtp:", "smtp:jan@far.example+smtp:", 1), lossRefused},
		},
	},
}

// lossRefused occurs in each refusal of a file that would lose something.
const lossRefused = "on the page, tick"

const (
	mailFile = "From a Mon Nov  2 10:00:00 2026\nFrom: a@far.example\nSubject: one\n\ntext\n\n" +
		"From a Mon Nov  2 11:00:00 2026\nFrom: a@far.example\nSubject: two\n\ntext\n\n" +
		"From a Mon Nov  2 12:00:00 2026\nFrom: a@far.example\nSubject: three\n\ntext\n\n"
	calendarFile = "BEGIN:VCALENDAR\nVERSION:2.0\nBEGIN:VEVENT\nUID:party\nDTSTART:20300107T100000Z\nSUMMARY:Party\nEND:VEVENT\nEND:VCALENDAR\n"
	cardFile     = "BEGIN:VCARD\nVERSION:3.0\nUID:ida\nFN:Ida Fox\nEMAIL:ida@far.example\nEND:VCARD\n"
	accountFile  = "Display name,User principal name,Block credential,Proxy addresses\nJan Ott,USER@" + domain + ",True,smtp:bills.USER@" + domain + "\n"
)

func withCRLF(text string) string { return strings.ReplaceAll(text, "\n", "\r\n") }

func contactKind(file string, variants ...fileVariant) fileKind {
	webmail := entrance{"webmail", func(r importRow, file string) string { return r.upload(r.Visitor(r.address()), "/mail/contacts", file) }}
	return fileKind{
		file: file, variants: variants,
		entrances: append(collectionEntrances("addressbook", "/contacts"), webmail),
		stored:    func(r importRow) string { return found(r.exported("addressbook"), `(?m)^FN:.*\w|\w+@far.example`) },
		edit:      func(r importRow) { r.editByDAV("addressbooks/"+r.address()+"/contacts/", "ida@far", "fox@far") },
		clean:     "FN:Ida Fox ida@far.example",
		edited:    "FN:Ida Fox fox@far.example",
	}
}

func collectionEntrances(noun, room string) []entrance {
	return []entrance{
		{"command", func(r importRow, file string) string { return r.command(noun+" import "+r.address(), "file", file) }},
		{"page", func(r importRow, file string) string {
			v := r.Visitor(r.address())
			return r.upload(v, regexp.MustCompile(room+`/settings/\d+`).FindString(v.Get(room+"/settings"))+"/import", file)
		}},
	}
}

// found returns the matches of a pattern in a text.
func found(text, pattern string) string {
	return strings.Join(regexp.MustCompile(pattern).FindAllString(text, -1), " ")
}

func (r importRow) address() string { return r.user + "@" + domain }

func (r importRow) own(text string) string { return strings.ReplaceAll(text, "USER", r.user) }

// check compares what is stored, word by word in any order.
func (r importRow) check(kind fileKind, answer, want string) {
	r.T.Helper()
	words := func(text string) []string { return slices.Sorted(strings.FieldsSeq(text)) }
	if got := kind.stored(r); !slices.Equal(words(got), words(r.own(want))) {
		r.T.Fatalf("stored is %s, want %s; the import said: %.1500s", got, r.own(want), answer)
	}
}

// command runs a line with the path of a file as its last argument.
func (r importRow) command(line, name, file string) string {
	path := filepath.Join(r.T.TempDir(), name)
	r.Must(os.WriteFile(path, []byte(file), 0o600))
	return r.Outcome(append(strings.Fields(line), path)...)
}

// upload posts pairs of fields and values, and then a file.
func (r importRow) upload(v harness.Visitor, page, file string, pairs ...string) string {
	return r.uploadAs(v, page, "file", file, pairs...)
}

func (r importRow) uploadAs(v harness.Visitor, page, name, file string, pairs ...string) string {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	for pair := range slices.Chunk(pairs, 2) {
		r.Must(form.WriteField(pair[0], pair[1]))
	}

	part, err := form.CreateFormFile("file", name)
	r.Must(err)
	fmt.Fprint(part, file)
	r.Must(form.Close())
	return v.Read(v.Client.Post(v.URL(page), form.FormDataContentType(), &body))
}

// exported returns the account's default calendar or address book.
func (r importRow) exported(noun string) string {
	path := filepath.Join(r.T.TempDir(), "export")
	r.Command("", noun, "export", r.address(), map[string]string{"calendar": "Calendar", "addressbook": "Contacts"}[noun], path)
	text, err := os.ReadFile(path)
	r.Must(err)
	return string(text)
}

// editByDAV changes the only object of a collection, as a client does that raises no revision.
func (r importRow) editByDAV(collection, from, to string) {
	ask := func(method, path, body string) string {
		return harness.DAVAsk(r.Transport(), r.address(), method, r.URL(path), body, "Depth: 1").Body
	}
	path, err := url.PathUnescape(regexp.MustCompile(`/dav/[^<]*\.(ics|vcf)`).FindString(ask("PROPFIND", "/dav/"+collection, "")))
	r.Must(err)
	ask("PUT", path, strings.Replace(ask("GET", path, ""), from, to, 1))
}

// oldServer gives the old server an account with the messages of an mbox, and returns the arguments that open it.
func (r importRow) oldServer(mbox string) string {
	user := imapmemserver.NewUser(r.user, password)
	r.Must(user.Create("INBOX", nil))
	for _, text := range regexp.MustCompile(`(?m)^From a .*\n`).Split(mbox, -1)[1:] {
		_, err := user.Append("INBOX", strings.NewReader(withCRLF(strings.TrimSuffix(text, "\n"))), &imap.AppendOptions{})
		r.Must(err)
	}

	r.old.AddUser(user)
	return "imap://" + r.oldAt + " --password-stdin --user " + r.user
}

func serveOldIMAP(t *testing.T) (*imapmemserver.Server, string) {
	memory := imapmemserver.New()
	server := imapserver.New(&imapserver.Options{InsecureAuth: true, Logger: log.New(io.Discard, "", 0),
		NewSession: func(*imapserver.Conn) (imapserver.Session, *imapserver.GreetingData, error) {
			return memory.NewSession(), nil, nil
		}})

	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go server.Serve(l)
	t.Cleanup(func() { server.Close() })
	return memory, l.Addr().String()
}

// The journal of an import is local to its node, so only the replicated record can keep deleted mail out at another.
func TestImportAtAnotherNodeKeepsDeletedMailOut(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3, "ann")
	kind := fileKinds["mail"]
	first, second := importRow{Office: harness.Office{Node: c.Alive()[0]}, user: "ann"}, importRow{Office: harness.Office{Node: c.Alive()[1]}, user: "ann"}

	first.check(kind, kind.entrances[0].bring(first, mailFile), kind.clean)
	kind.edit(first)
	c.Agree()
	second.check(kind, second.Has(kind.entrances[0].bring(second, mailFile), "--again"), kind.edited)
	second.Has(second.command("import mbox --again --account "+second.address(), "Inbox", mailFile), `"found":3,"messages":1,`)
}
