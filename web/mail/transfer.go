package mail

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"trivet/internal/auth/remoteauth"
	service "trivet/internal/mail"
	"trivet/storage"
	"trivet/web"
)

// Mover imports and exports the mail of accounts. An account has one import at a time, which runs on
// the node that started it and continues when its page is closed. A [Hitch] says why an import
// cannot start or finish.
type Mover interface {
	// ImportServer logs in to another server and starts importing its mail.
	ImportServer(who storage.Account, from Elsewhere) error
	// ImportFile reads an mbox, a message or a ZIP file of them to its end, and starts importing
	// the messages into a mailbox. With again, those that were deleted here are imported too.
	ImportFile(who storage.Account, mailbox string, again bool, file io.Reader) error
	// Import returns an account's latest import, which may still run here or on another node, or
	// nil.
	Import(account int64) *Moving
	// StopImport asks an import to stop. The messages that it has imported stay.
	StopImport(account int64)
	// Export writes a mailbox as an mbox.
	Export(ctx context.Context, who storage.Account, mailbox string, w io.Writer) error
	// ExportNotes reports, in English, what an account's exports could not preserve.
	ExportNotes(account int64) []string
	// SignInHosts returns the hosts from which an import with an empty password signs in by OAuth.
	SignInHosts(context.Context) ([]string, error)
}

// remoteLogin holds the options that the form for another server offers besides a password.
type remoteLogin struct {
	Hosts     string // at which users can sign in
	SignIn    string // the provider's page, if the user must go there now
	Untrusted string // the fingerprint of the certificate that has just been refused
}

// remoteLogin returns the options to offer after an import failed to start. failure may be nil.
func (m *settingsPages) remoteLogin(ctx context.Context, failure error) (remoteLogin, error) {
	signIn, _ := errors.AsType[remoteauth.SignInRequired](failure)
	login := remoteLogin{SignIn: signIn.URL, Untrusted: remoteauth.Untrusted(failure)}
	hosts, err := m.mover.SignInHosts(ctx)
	login.Hosts = strings.Join(hosts, ", ")
	return login, err
}

// Elsewhere is an account on another IMAP server.
type Elsewhere struct {
	Server   string // as typed: a host name, or imaps://NAME:PORT
	User     string
	Password string
	Into     string // the mailbox below which everything is imported, if any
	Pin      string // the fingerprint of a certificate that the user trusts, if any
	Mirror   bool   // keep names and UIDs, and follow the source
	Again    bool   // also import what was deleted here
}

// Moving is the progress or the result of an import.
type Moving struct {
	Source   string // the server, or the mailbox that a file is imported into
	File     bool
	Node     string // set if another node runs it; only that node knows the progress
	Ended    bool
	Mailbox  string // being imported
	Done, Of int    // messages of that mailbox
	Found    int    // messages at the source; Came + Already + Skipped once it has ended
	Came     int    // messages imported
	Already  int    // messages that were here before
	Updated  int    // messages whose flags had changed
	Skipped  int
	Reasons  []string // for the first skipped messages, in English
	Deleted  int      // messages in a file that their client had deleted
	NoMail   int      // files in a ZIP file that are not mail
	Detached int      // attachments of Apple Mail whose files are missing
	Labels   int      // messages of Google Takeout without a known system label
	Hitch    Hitch    // why it ended early, if it did

	Notes       []string // what was dropped, renamed or left out, in English
	NoMailNames []string // of the files that are not mail
}

// Hitch is the reason why an import or export failed.
type Hitch string

// Key returns the key of the text that explains the failure.
func (h Hitch) Key() string { return "mail.move-" + string(h) }

func (h Hitch) Error() string { return "mail is not moved: " + string(h) }

// The reasons.
const (
	HitchBusy        Hitch = "busy"        // the account has a running import
	HitchFull        Hitch = "full"        // the node runs its maximum of imports
	HitchOften       Hitch = "often"       // the account tried too often
	HitchServer      Hitch = "server"      // the server name is invalid
	HitchInside      Hitch = "inside"      // the address is not public, or the port is not for IMAP
	HitchUnreachable Hitch = "unreachable" // the server does not answer
	HitchCertificate Hitch = "certificate" // the server's certificate is not valid
	HitchLogin       Hitch = "login"       // the server refuses the user name and password
	HitchPassword    Hitch = "no-password" // none was given, and the server has no OAuth client
	HitchFile        Hitch = "no-mbox"     // the file is not an mbox
	HitchZIP         Hitch = "zip"         // the ZIP file cannot be unpacked
	HitchLarge       Hitch = "large"       // the file is larger than MaxMbox
	HitchDisk        Hitch = "disk"        // the node has no space for the file
	HitchQuota       Hitch = "quota"       // the account is full
	HitchUnavailable Hitch = "unavailable" // the node is starting, or has no majority
	HitchStopped     Hitch = "stopped"     // somebody stopped it
	HitchTime        Hitch = "time"        // the import timed out
	HitchMuch        Hitch = "much"        // the source sends more than an import accepts
	HitchBroken      Hitch = "broken"      // anything else, usually a lost connection
)

// Limits on imported and exported files.
const (
	MaxMbox    = 4_000_000_000 // bytes of an imported file
	MboxTime   = 2 * time.Hour // time limit for uploading an mbox
	ExportTime = 6 * time.Hour // time limit for downloading a mailbox
)

const transferTab = "moving"

func (m *settingsPages) importServer(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	from := Elsewhere{Server: strings.TrimSpace(r.PostFormValue("server")),
		User: strings.TrimSpace(r.PostFormValue("user")), Password: r.PostFormValue("password"),
		Pin: r.PostFormValue("pin"), Again: r.PostFormValue("again") != "",
		Into: strings.Trim(oneLine(r.PostFormValue("into")), storage.Delimiter+" ")}
	return m.showTransfer(w, r, v, m.mover.ImportServer(v.Account, from))
}

// importFile streams the upload to the mover, because it is too large to be stored twice. The
// other fields precede the file in the form.
func (m *settingsPages) importFile(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	form, err := r.MultipartReader()
	if err != nil {
		return &storage.Error{Op: "import", Kind: storage.KindInvalid, Err: err}
	}
	var mailbox service.Mailbox
	again := false
	for {
		part, err := form.NextPart()
		switch {
		case err != nil:
			return m.showTransfer(w, r, v, HitchFile)
		case part.FormName() == "mailbox":
			id, err := io.ReadAll(io.LimitReader(part, 32))
			if err != nil {
				return err
			}
			if mailbox, err = m.user(v).OwnMailbox(r.Context(), parseID(string(id))); err != nil {
				return err
			}
		case part.FormName() == "again":
			again = true
		case part.FormName() == "file" && mailbox.ID != 0:
			err := m.mover.ImportFile(v.Account, mailbox.Name, again, &limitedFile{part, m.maxMbox})
			return m.showTransfer(w, r, v, err)
		}
	}
}

// limitedFile fails with HitchLarge after more than left bytes.
type limitedFile struct {
	r    io.Reader
	left int64
}

func (c *limitedFile) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	if c.left -= int64(n); c.left < 0 {
		return 0, HitchLarge
	}
	return n, err
}

// showTransfer shows the running import, or the form with the reason why it did not start.
func (m *settingsPages) showTransfer(
	w http.ResponseWriter, r *http.Request, v *web.Visit, err error,
) error {
	r.SetPathValue("tab", transferTab)
	if _, ok := errors.AsType[remoteauth.SignInRequired](err); ok {
		return m.renderSettings(w, r, v, nil, err, http.StatusOK)
	}
	if failure, ok := errors.AsType[Hitch](err); ok {
		return m.renderSettings(w, r, v, web.NewPhrase(failure.Key()), err, http.StatusUnprocessableEntity)
	}
	if storage.KindOf(err) == storage.KindInvalid {
		return m.showSettings(w, r, v, err, http.StatusUnprocessableEntity)
	}
	if err == nil {
		http.Redirect(w, r, "/mail/settings/"+transferTab, http.StatusSeeOther)
	}
	return err
}

func (m *settingsPages) stopImport(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	m.mover.StopImport(v.Account.ID)
	return m.showTransfer(w, r, v, nil)
}

// export sends a mailbox as an mbox. It aborts on an error, so that the file does not look complete.
func (m *settingsPages) export(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	mailbox, err := m.user(v).OwnMailbox(r.Context(), parseID(r.PathValue("mailbox")))
	if err != nil {
		return err
	}
	name := cleanName(strings.ReplaceAll(mailbox.Name, storage.Delimiter, "-"))
	out := &lazyDownload{w: w, name: name + ".mbox"}
	err = m.mover.Export(r.Context(), v.Account, mailbox.Name, out)
	switch {
	case err != nil && out.started:
		panic(http.ErrAbortHandler)
	case err != nil:
		return m.showTransfer(w, r, v, err)
	case !out.started: // the mailbox is empty
		_, err = out.Write(nil)
	}
	return err
}

// lazyDownload sets the header of a download at its first byte, so that an earlier error can be a page.
type lazyDownload struct {
	w       http.ResponseWriter
	name    string
	started bool
}

func (f *lazyDownload) Write(p []byte) (int, error) {
	if !f.started {
		f.started = true
		serveFile(f.w.Header(), f.name, "application/mbox")
	}
	return f.w.Write(p)
}
