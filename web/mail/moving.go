package mail

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"trivet/storage"
	"trivet/web"
)

// Mover moves mail between an account and what is elsewhere. An account has one import at a time, on the node that was asked for it; it goes on
// when its page is left. What keeps an import from beginning, or from its end, is a [Hitch].
type Mover interface {
	// ImportServer logs in at another server, and begins to bring in what is there.
	ImportServer(who storage.Account, from Elsewhere) error
	// ImportFile reads an mbox, a message or a ZIP file of them to its end, and begins to bring
	// what it has into a mailbox.
	ImportFile(who storage.Account, mailbox string, file io.Reader) error
	// Import is the last import of an account, which may still run, or the one that another node has begun; nil: there is none.
	Import(account int64) *Moving
	// StopImport has an import end soon. What came stays.
	StopImport(account int64)
	// Export writes a mailbox as an mbox.
	Export(ctx context.Context, who storage.Account, mailbox string, w io.Writer) error
}

// notingMover is a [Mover] that remembers what an account's downloads could not keep, in English.
type notingMover interface {
	ExportNotes(account int64) []string
}

// Elsewhere is an account at another server.
type Elsewhere struct {
	Server   string // as it was typed: a name, or imaps://NAME:PORT
	User     string
	Password string
	Into     string // mailbox to put everything below; empty: none
}

// Moving is how far an import is, or how it ended.
type Moving struct {
	Source   string // the server, or the mailbox that a file goes to
	File     bool
	Node     string // another one, which alone knows how far it is; empty: this one
	Ended    bool
	Mailbox  string // that it is at
	Done, Of int    // messages of it
	Found    int    // at the source: Came + Already + Skipped, once it has ended
	Came     int    // messages in all
	Already  int    // that were here before
	Updated  int    // whose flags had changed
	Skipped  int
	Reasons  []string // of the first that were skipped, in English
	Deleted  int      // messages of a file that their program had deleted
	NoMail   int      // files of a ZIP file that are no mail
	Detached int      // attachments of Apple Mail whose files are missing
	Labels   int      // messages of Google Takeout without a known system label
	Hitch    Hitch    // why it ended before its end; empty: it did not

	Notes       []string // what was dropped, renamed or left out, in English
	NoMailNames []string // of the files that are no mail
}

// Hitch is why mail cannot be moved.
type Hitch string

// Key is that of the text for who wants to move it.
func (h Hitch) Key() string { return "mail.move-" + string(h) }

func (h Hitch) Error() string { return "mail is not moved: " + string(h) }

// The hitches.
const (
	HitchBusy        Hitch = "busy"        // the account has an import that runs
	HitchFull        Hitch = "full"        // the node has as many as it takes
	HitchOften       Hitch = "often"       // the account tried too often
	HitchServer      Hitch = "server"      // that is no name of a server
	HitchInside      Hitch = "inside"      // it is not on the internet, or not the port of IMAP
	HitchUnreachable Hitch = "unreachable" // it does not answer
	HitchCertificate Hitch = "certificate" // it does not prove who it is
	HitchLogin       Hitch = "login"       // it does not take user name and password
	HitchFile        Hitch = "no-mbox"     // that is no mbox
	HitchZIP         Hitch = "zip"         // it cannot be unpacked
	HitchLarge       Hitch = "large"       // the file is larger than MaxMbox
	HitchDisk        Hitch = "disk"        // the node has no room for the file
	HitchQuota       Hitch = "quota"       // the account is full
	HitchUnavailable Hitch = "unavailable" // the node starts, or no majority is in contact
	HitchStopped     Hitch = "stopped"     // somebody stopped it
	HitchTime        Hitch = "time"        // it took too long
	HitchMuch        Hitch = "much"        // the source sends more than an import takes
	HitchBroken      Hitch = "broken"      // anything else: the other server went away, mostly
)

// Limits of moving mail in files.
const (
	MaxMbox    = 4_000_000_000 // octets of a file that is brought in
	MboxTime   = 2 * time.Hour // for it to come
	ExportTime = 6 * time.Hour // for a mailbox to go out
)

// mountMoving mounts what moves mail.
func (m *settingsPages) mountMoving() {
	user := web.Access{Role: web.User}
	m.shell.Mount("POST /mail/import/server", web.Access{Role: web.User, Time: time.Minute}, m.importServer)
	m.shell.Mount("POST /mail/import/file", web.Access{Role: web.User, Body: MaxMbox + web.DefaultBody, Time: MboxTime}, m.importFile)
	m.shell.Mount("POST /mail/import/stop", user, m.stopImport)
	m.shell.Mount("GET /mail/export/{mailbox}", web.Access{Role: web.User, Time: ExportTime}, m.export)
}

const movingTab = "moving"

func (m *settingsPages) importServer(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	from := Elsewhere{Server: strings.TrimSpace(r.PostFormValue("server")), User: strings.TrimSpace(r.PostFormValue("user")), Password: r.PostFormValue("password"),
		Into: strings.Trim(oneLine(r.PostFormValue("into")), storage.Delimiter+" ")}
	return m.began(w, r, v, m.mover.ImportServer(v.Account, from))
}

// importFile hands the file on as it comes: it is too large to be kept twice. The mailbox stands ahead of it in the form.
func (m *settingsPages) importFile(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	form, err := r.MultipartReader()
	if err != nil {
		return &storage.Error{Op: "import", Kind: storage.KindInvalid, Err: err}
	}
	box := storage.Mailbox{}
	for {
		part, err := form.NextPart()
		switch {
		case err != nil:
			return m.began(w, r, v, HitchFile)
		case part.FormName() == "mailbox":
			id, err := io.ReadAll(io.LimitReader(part, 32))
			if err != nil {
				return err
			}
			if box, err = m.ownMailbox(r.Context(), v, string(id)); err != nil {
				return err
			}
		case part.FormName() == "file" && box.ID != 0:
			return m.began(w, r, v, m.mover.ImportFile(v.Account, box.Name, &capped{part, m.maxMbox}))
		}
	}
}

// capped fails with HitchLarge when more than left octets come.
type capped struct {
	r    io.Reader
	left int64
}

func (c *capped) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	if c.left -= int64(n); c.left < 0 {
		return 0, HitchLarge
	}
	return n, err
}

// began shows the import that began, or the form again with what keeps it from that.
func (m *settingsPages) began(w http.ResponseWriter, r *http.Request, v *web.Visit, err error) error {
	var hitch Hitch
	if errors.As(err, &hitch) {
		r.SetPathValue("tab", movingTab)
		return m.showSettings(w, r, v, v.T(hitch.Key()), http.StatusUnprocessableEntity)
	}
	if err == nil {
		http.Redirect(w, r, "/mail/settings/"+movingTab, http.StatusSeeOther)
	}
	return err
}

func (m *settingsPages) stopImport(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	m.mover.StopImport(v.Account.ID)
	return m.began(w, r, v, nil)
}

// export sends a mailbox as a file. One that is cut short does not end as a whole one does.
func (m *settingsPages) export(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	box, err := m.ownMailbox(r.Context(), v, r.PathValue("mailbox"))
	if err != nil {
		return err
	}
	out := &lateFile{w: w, name: cleanName(strings.ReplaceAll(box.Name, storage.Delimiter, "-")) + ".mbox"}
	err = m.mover.Export(r.Context(), v.Account, box.Name, out)
	switch {
	case err != nil && out.begun:
		panic(http.ErrAbortHandler)
	case err != nil:
		return m.began(w, r, v, err)
	case !out.begun: // there is nothing in it
		_, err = out.Write(nil)
	}
	return err
}

// lateFile is a file to be kept, from its first octet on: until then an error can be shown.
type lateFile struct {
	w     http.ResponseWriter
	name  string
	begun bool
}

func (f *lateFile) Write(p []byte) (int, error) {
	if !f.begun {
		f.begun = true
		serveFile(f.w.Header(), f.name, "application/mbox")
	}
	return f.w.Write(p)
}
