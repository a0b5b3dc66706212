package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/emersion/go-imap/v2"

	"trivet/imap/migrate"
	"trivet/internal/auth/remoteauth"
	"trivet/internal/base/crypt"
	"trivet/internal/feature/fetch"
	"trivet/node/replica"
	"trivet/smtp/queue"
	"trivet/storage"
	"trivet/web/mail"
)

// Limits of the imports that users start in the webmail.
const (
	maxImports = 4 // concurrent imports per node
	// maxImportTries limits an account's attempts per hour, because each could be a guess at a
	// password on another server.
	maxImportTries    = 20
	importConnectTime = 30 * time.Second // to connect and log in
	maxImportTime     = 24 * time.Hour
	maxImportMailbox  = 200_000          // messages in one remote mailbox
	maxImportFile     = 1_000_000        // messages in one file
	maxUnpacked       = 2 * mail.MaxMbox // unpacked bytes of a ZIP file
)

// maxExportNotes is how many notes of an account are kept, unless one download has more.
const maxExportNotes = 100

// ImportJobs runs the mail imports and exports of webmail users, as 'trivet import' and 'trivet
// export' do for operators. Each runs on the node that received the request.
type ImportJobs struct {
	// SignIns lets users import with OAuth; it may be nil.
	SignIns *fetch.Service

	replica *replica.Replica
	serving func() bool    // whether mailboxes can be opened yet
	wait    sync.WaitGroup // running imports

	mu       sync.Mutex
	closed   bool
	running  int
	accounts map[int64]*accountImport

	exportNotes map[int64][]string // by account, the latest first
}

// accountImport holds the import state of one account. It implements [migrate.Progress].
type accountImport struct {
	mu    *sync.Mutex // the mutex of ImportJobs
	stop  context.CancelFunc
	busy  bool
	tries []time.Time
	last  *mail.Moving // nil: no import has started
}

var _ mail.Mover = (*ImportJobs)(nil)

// uploads is the name prefix of the directories for uploaded files, in the directory of import
// journals.
const uploads = "upload-"

// NewImportJobs removes uploads that were left behind. Imports are refused until serving is true.
func NewImportJobs(r *replica.Replica, serving func() bool) (*ImportJobs, error) {
	// A killed node may have left uploads behind.
	left, err := filepath.Glob(filepath.Join(r.Dir.Imports(), uploads+"*"))
	for _, dir := range left {
		err = errors.Join(err, os.RemoveAll(dir))
	}
	return &ImportJobs{replica: r, serving: serving, accounts: map[int64]*accountImport{},
		exportNotes: map[int64][]string{}}, err
}

// Run waits until ctx ends, then stops all imports and waits for them.
func (j *ImportJobs) Run(ctx context.Context) {
	<-ctx.Done()
	j.mu.Lock()
	j.closed = true
	for _, a := range j.accounts {
		if a.busy {
			a.stop()
		}
	}
	j.mu.Unlock()
	j.wait.Wait()
}

// claim marks an account as importing until release is called. It fails if a limit is reached.
func (j *ImportJobs) claim(account int64) (context.Context, *accountImport, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	a := j.accounts[account]
	if a == nil {
		a = &accountImport{mu: &j.mu}
		j.accounts[account] = a
	}
	now := j.replica.Now()
	a.tries = slices.DeleteFunc(a.tries, func(t time.Time) bool { return now.Sub(t) >= time.Hour })
	switch {
	case j.closed || !j.serving():
		return nil, nil, mail.HitchUnavailable
	case a.busy:
		return nil, nil, mail.HitchBusy
	case j.running >= maxImports:
		return nil, nil, mail.HitchFull
	case len(a.tries) >= maxImportTries:
		return nil, nil, mail.HitchOften
	}
	ctx, stop := context.WithTimeout(context.Background(), maxImportTime)
	a.busy, a.stop, a.tries = true, stop, append(a.tries, now)
	j.running++
	j.wait.Add(1)
	return ctx, a, nil
}

func (j *ImportJobs) release(a *accountImport) {
	a.stop()
	j.mu.Lock()
	a.busy = false
	j.running--
	j.mu.Unlock()
	j.wait.Done()
}

// ImportServer implements [mail.Mover].
func (j *ImportJobs) ImportServer(who storage.Account, from mail.Elsewhere) error {
	if from.Password == "" && j.SignIns != nil {
		return j.requireSignIn(who, from)
	}
	return j.importServer(who, from, nil)
}

// importServer logs in with the password, or with tokens if token is set.
func (j *ImportJobs) importServer(
	who storage.Account, from mail.Elsewhere, token func(context.Context, string) (string, error),
) error {
	server, err := migrate.ParseServer(from.Server)
	if err != nil {
		return mail.HitchServer
	}
	ctx, a, err := j.claim(who.ID)
	if err != nil {
		return err
	}
	src := &migrate.IMAP{
		Server: server,
		User:   cmp.Or(from.User, who.Address),
		Most:   maxImportMailbox,
		Dial:   j.dialOutside,
		Pin:    from.Pin,
		Token:  token,
	}
	if who.Admin {
		src.Dial = j.dialAnywhere
	}
	late := time.AfterFunc(importConnectTime, a.stop)
	if err := src.Open(ctx, from.Password); err != nil {
		defer j.release(a)
		return loginFailure(err)
	}
	late.Stop()
	o := &MailImport{
		To: Account{Address: who.Address},
		Options: migrate.Options{
			Into:    from.Into,
			Again:   from.Again,
			Largest: int64(j.replica.Effective().MaxMessageSize),
		},
	}
	if from.Mirror {
		o.Mirror = &migrate.MirrorOptions{}
	}
	j.begin(ctx, a, who, &mail.Moving{Source: server.Host}, o, src, func(err error) error {
		if err != nil && src.Exceeded() {
			err = mail.HitchMuch
		}
		_ = src.Close() // the import is over either way
		return err
	})
	return nil
}

// begin runs an import in the background. end is called with the import's error and returns the
// error to report.
func (j *ImportJobs) begin(
	ctx context.Context, a *accountImport, who storage.Account, shown *mail.Moving, o *MailImport,
	src migrate.Source, end func(error) error,
) {
	j.mu.Lock()
	a.last = shown
	j.mu.Unlock()
	note := func(outcome string) {
		j.replica.Store.Note(storage.JournalEntry{
			Kind:    storage.JournalChange,
			Node:    j.replica.ID(),
			Account: who.ID,
			Address: who.Address,
			Service: importChange,
			Outcome: outcome,
			Text:    shown.Source,
		})
	}
	note(importBegun)
	go func() {
		defer j.release(a)
		result, err := o.bring(ctx, j.replica.Dir, src, a)
		failure := importFailure(ctx, end(err))
		if o.Mirror != nil {
			result.Notes = append(mirrorNotes(result.Mirror, err), result.Notes...)
			failure = cmp.Or(mirrorFailure(result, err), failure)
		}
		a.over(result, failure)
		if failure == "" && Incomplete(result) != nil {
			note("incomplete")
		} else {
			note(cmp.Or(string(failure), "done"))
		}
	}()
}

// The failures that involve a mirror.
const (
	hitchMirrored mail.Hitch = "mirrored" // an import was asked for in place of the mirror's next pass
	hitchUsed     mail.Hitch = "used"     // the account has held other mail
	hitchBehind   mail.Hitch = "behind"   // the pass has a doubt, or the source has changed meanwhile
)

// mirrorFailure returns the failure of a pass, or "" if it has none that only a mirror can have.
func mirrorFailure(result migrate.Imported, err error) mail.Hitch {
	switch {
	case err == nil && !result.Mirror.Complete:
		return hitchBehind
	case err != nil && storage.KindOf(err) == storage.KindExists:
		return hitchUsed
	case err != nil && storage.KindOf(err) == storage.KindOverQuota:
		return mail.HitchQuota
	}
	return ""
}

// mirrorNotes returns what the command would print of a mirror, and of the error that ended it.
func mirrorNotes(m *migrate.Mirrored, err error) (notes []string) {
	if err != nil {
		return []string{err.Error()}
	}

	if !m.Following {
		notes = append(notes, "the account's mail was changed here, so this pass only added messages")
	}
	for _, s := range m.Shares {
		notes = append(notes, fmt.Sprintf("%s is shared with %s at the source; share it here too", s.Folder, s.User))
	}
	for _, s := range m.Public {
		notes = append(notes, fmt.Sprintf("the public folder %q was left out; see 'trivet import imap --shared'", s.Folder))
	}
	return slices.Concat(notes, m.Doubts, m.Differences)
}

// over records the outcome of an import.
func (a *accountImport) over(result migrate.Imported, failure mail.Hitch) {
	a.mu.Lock()
	defer a.mu.Unlock()
	end := *a.last
	end.Ended, end.Hitch = true, failure
	end.Found, end.Came, end.Already = result.Found, result.Messages, result.Already
	end.Updated = result.Flags
	end.Skipped = len(result.Skipped) + result.SkippedMore
	end.Deleted, end.NoMail = result.Omitted.Deleted, result.Omitted.Files
	end.Detached, end.Labels = result.Omitted.Attachments, result.Omitted.Labels
	end.Reasons, end.Notes, end.NoMailNames = result.Skipped, result.Notes, result.Omitted.Names
	a.last = &end
}

// Begin implements [migrate.Progress].
func (a *accountImport) Begin(mailbox string, messages int) {
	a.change(func(now *mail.Moving) { now.Mailbox, now.Done, now.Of = mailbox, 0, messages })
}

// Step implements [migrate.Progress].
func (a *accountImport) Step(n int) {
	a.change(func(now *mail.Moving) { now.Done, now.Came = min(now.Done+n, now.Of), now.Came+n })
}

// End implements [migrate.Progress].
func (a *accountImport) End() {}

func (a *accountImport) change(f func(*mail.Moving)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	next := *a.last // copy: readers may hold the previous value
	f(&next)
	a.last = &next
}

// Journal entries for an import, through which other nodes learn of it.
const (
	importChange = "mail.import"
	importBegun  = "begun"
)

// Import implements [mail.Mover].
func (j *ImportJobs) Import(account int64) *mail.Moving {
	j.mu.Lock()
	var own *mail.Moving
	if a := j.accounts[account]; a != nil {
		own = a.last
	}
	j.mu.Unlock()
	if own != nil && !own.Ended {
		return own
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	e, at, err := j.replica.Store.LastChange(ctx, account, importChange)
	if err != nil || e.Node == "" || e.Node == j.replica.ID() || e.Outcome != importBegun ||
		j.replica.Now().Sub(at) > maxImportTime {
		return own
	}
	return &mail.Moving{Source: e.Text, Node: e.Node}
}

// StopImport implements [mail.Mover].
func (j *ImportJobs) StopImport(account int64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if a := j.accounts[account]; a != nil && a.busy {
		a.stop()
	}
}

// ImportFile implements [mail.Mover].
func (j *ImportJobs) ImportFile(who storage.Account, mailbox string, again bool, file io.Reader) (err error) {
	ctx, a, err := j.claim(who.ID)
	if err != nil {
		return err
	}
	dir := ""
	defer func() {
		if err != nil {
			_ = os.RemoveAll(dir) // leftovers are removed at the next start
			j.release(a)
		}
	}()
	if err := os.MkdirAll(j.replica.Dir.Imports(), 0o700); err != nil {
		return err
	}
	if dir, err = os.MkdirTemp(j.replica.Dir.Imports(), uploads); err != nil {
		return err
	}
	path := filepath.Join(dir, "mbox")
	if err := j.spoolUpload(ctx, path, file); err != nil {
		return err
	}
	largest := int64(j.replica.Effective().MaxMessageSize)
	files := migrate.Mbox{Root: path, Into: mailbox, Largest: largest, Most: maxImportFile}
	src, err := files.Open(ctx, dir, min(maxUnpacked, availableBytes(j.replica)/maxImports))
	if err != nil {
		return importFailure(ctx, err)
	}
	// An upload has no stable name, so its journal is temporary. The account's record knows the
	// messages that were imported earlier.
	o := &MailImport{
		To:      Account{Address: who.Address},
		Journal: filepath.Join(dir, "journal"),
		Options: migrate.Options{Largest: largest, Again: again},
	}
	j.begin(ctx, a, who, &mail.Moving{Source: mailbox, File: true}, o,
		src, func(err error) error {
			return errors.Join(err, os.RemoveAll(dir))
		})
	return nil
}

// uploadStep is the number of bytes written between two checks of the free disk space.
const uploadStep = 16 << 20

// spoolUpload writes an upload to path, and fails before it would use the disk reserve.
func (j *ImportJobs) spoolUpload(ctx context.Context, path string, file io.Reader) error {
	out, err := crypt.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY)
	if err != nil {
		return err
	}
	defer out.Close()
	for {
		if free, ok := j.replica.Disk.Free(time.Now()); ok &&
			free < uint64(j.replica.Settings.DiskReserve)+uploadStep {
			return mail.HitchDisk
		}
		if ctx.Err() != nil {
			return mail.HitchStopped
		}
		if _, err := io.CopyN(out, file, uploadStep); errors.Is(err, io.EOF) {
			return out.Close()
		} else if err != nil {
			return err
		}
	}
}

// Export implements [mail.Mover].
func (j *ImportJobs) Export(
	ctx context.Context, who storage.Account, mailbox string, w io.Writer,
) error {
	d, err := Account{Address: who.Address}.Open(ctx, j.replica.Dir)
	if err != nil {
		return err
	}
	result, err := migrate.Export(ctx, d, migrate.NewMboxStream(w), []string{mailbox}, Silent{})
	j.keepExportNotes(who.ID, result.Notes)
	return err
}

// keepExportNotes puts the notes of a download ahead of those of earlier ones.
func (j *ImportJobs) keepExportNotes(account int64, notes []string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	earlier := slices.DeleteFunc(slices.Clone(j.exportNotes[account]),
		func(note string) bool { return slices.Contains(notes, note) })
	all := slices.Concat(notes, earlier)
	j.exportNotes[account] = all[:min(len(all), max(len(notes), maxExportNotes))]
}

// ExportNotes returns what the account's latest downloads from this node could not keep.
func (j *ImportJobs) ExportNotes(account int64) []string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.exportNotes[account]
}

// dialOutside connects only to the IMAP ports of public addresses, so that users cannot reach
// services that only this machine can.
func (j *ImportJobs) dialOutside(ctx context.Context, network, address string) (net.Conn, error) {
	if !strings.HasSuffix(address, ":993") && !strings.HasSuffix(address, ":143") {
		return nil, mail.HitchInside
	}
	return j.dialResolved(ctx, network, address, queue.IsPublic)
}

// dialAnywhere connects to any address. It is for administrators, who may import from a server on
// the local network.
func (j *ImportJobs) dialAnywhere(ctx context.Context, network, address string) (net.Conn, error) {
	return j.dialResolved(ctx, network, address, func(netip.Addr) bool { return true })
}

// dialResolved resolves a host and connects to the first address that may allows and that answers.
func (j *ImportJobs) dialResolved(
	ctx context.Context, network, address string, may func(netip.Addr) bool,
) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	if err := j.replica.Gate.CheckConnect(); err != nil {
		return nil, err
	}
	found, err := j.replica.Resolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return nil, err
	}
	if found = slices.DeleteFunc(slices.Clone(found), func(ip netip.Addr) bool {
		return !may(ip)
	}); len(found) == 0 {
		return nil, mail.HitchInside
	}
	dialer := net.Dialer{Timeout: importConnectTime / 3}
	var conn net.Conn
	for _, ip := range found {
		if conn, err = dialer.DialContext(ctx, network,
			net.JoinHostPort(ip.String(), port)); err == nil {
			break
		}
	}
	return conn, err
}

// loginFailure classifies why an import could not log in to a server. It omits the server's reply,
// which may contain the password.
func loginFailure(err error) error {
	var failure mail.Hitch
	var no *imap.Error
	switch {
	case errors.As(err, &failure):
		return failure
	case remoteauth.Untrusted(err) != "":
		return errors.Join(mail.HitchCertificate, err) // the page offers to pin it
	case errors.As(err, &no), errors.Is(err, remoteauth.ErrDenied):
		return mail.HitchLogin
	}
	return mail.HitchUnreachable
}

// importFailure classifies why an import did not complete. It returns "" for a nil error.
func importFailure(ctx context.Context, err error) mail.Hitch {
	var failure mail.Hitch
	var no *migrate.Refused
	switch {
	case err == nil:
		return ""
	case errors.As(err, &failure):
		return failure
	case errors.Is(ctx.Err(), context.Canceled):
		return mail.HitchStopped
	case ctx.Err() != nil:
		return mail.HitchTime
	case errors.Is(err, errMirrored):
		return hitchMirrored
	case errors.Is(err, migrate.ErrNoMail):
		return mail.HitchFile
	case errors.Is(err, migrate.ErrZIP):
		return mail.HitchZIP
	case errors.Is(err, migrate.ErrNoRoom):
		return mail.HitchLarge
	case errors.Is(err, migrate.ErrTooMuch):
		return mail.HitchMuch
	case errors.As(err, &no) && strings.Contains(no.Answer, "[OVERQUOTA]"):
		return mail.HitchQuota
	case errors.As(err, &no) && strings.Contains(no.Answer, "[UNAVAILABLE]"),
		storage.KindOf(err) == storage.KindUnavailable:
		return mail.HitchUnavailable
	}
	return mail.HitchBroken
}
