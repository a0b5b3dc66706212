package transfer

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"trivet/imap/migrate"
	"trivet/internal/auth/masteruser"
	"trivet/internal/feature/mirror/link"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/datadir"
	"trivet/storage"
)

// MailImport is an import of mail into one account.
type MailImport struct {
	To      Account
	Journal string // file that records what was imported; empty: one in the data directory
	migrate.Options
	// Mirror makes the import a mirror, which needs an IMAP source and the local node.
	Mirror *migrate.MirrorOptions
}

var errFull = errors.New("the mail exceeds the account's quota, which counts Trash too; " +
	"raise it with 'trivet account set ADDRESS --quota SIZE', or --exclude folders")

var errMirrored = errors.New("the account is a mirror of this mailbox, and another kind of import could double its mail; " +
	"add --mirror, or import --into a folder")

// Run imports all of src, with the limits and error hints for an operator.
func (m *MailImport) Run(
	ctx context.Context, dir datadir.Dir, src migrate.Source, progress migrate.Progress,
) (migrate.Imported, error) {
	m.Largest = migrate.MaxMessage
	result, err := m.bring(ctx, dir, src, progress)

	switch {
	case err == nil, errors.Is(err, errMirrored), m.Mirror != nil && storage.KindOf(err) == storage.KindExists:
		return result, err
	case storage.KindOf(err) == storage.KindOverQuota:
		err = fmt.Errorf("%s: %w", m.To.Address, errFull)
	case strings.Contains(err.Error(), "[OVERQUOTA]"):
		err = fmt.Errorf("%w: %w", err, errFull)
	}
	return result, fmt.Errorf("%w; what was imported stays; run the same command again to resume", err)
}

// Incomplete returns an error if an import skipped messages, or a mirror has more to do.
func Incomplete(result migrate.Imported) error {
	switch m := result.Mirror; {
	case m != nil && len(m.Doubts) > 0:
		return fmt.Errorf("nothing was deleted: %s", m.Doubts[0])
	case len(result.Skipped) > 0:
		return fmt.Errorf("%d messages were not imported", len(result.Skipped)+result.SkippedMore)
	case m != nil && !m.Complete:
		return errors.New("the source has changed during the pass; another pass catches up")
	}
	return nil
}

// Silent is a [migrate.Progress] that reports nothing.
type Silent struct{}

func (Silent) Begin(string, int) {}
func (Silent) Step(int)          {}
func (Silent) End()              {}

// bring imports src into the local node or the remote server. Messages imported before an error
// remain, and are counted in the result.
func (m *MailImport) bring(
	ctx context.Context, dir datadir.Dir, src migrate.Source, progress migrate.Progress,
) (migrate.Imported, error) {
	if m.Mirror != nil {
		return m.mirror(ctx, dir, src, progress)
	}
	if err := m.checkNoMirror(ctx, dir, src); err != nil {
		return migrate.Imported{}, err
	}

	journal, err := m.journalFile(ctx, dir, src)
	if err != nil {
		return migrate.Imported{}, err
	}

	d, err := m.To.Open(ctx, dir)
	if err != nil {
		return migrate.Imported{}, err
	}
	d.Another = func() (*migrate.Session, error) { return m.To.Open(ctx, dir) }
	return migrate.Import(ctx, d, src, journal, m.Options, progress)
}

func (m *MailImport) mirror(
	ctx context.Context, dir datadir.Dir, src migrate.Source, progress migrate.Progress,
) (migrate.Imported, error) {
	server, is := src.(*migrate.IMAP)
	if !is || m.To.Server != "" {
		return migrate.Imported{}, config.Usagef("a mirror reads an IMAP server, and runs on a node")
	}

	conn, err := m.To.dialMirror(ctx, dir)
	if err != nil {
		return migrate.Imported{}, err
	}
	defer conn.Close()

	return migrate.Mirror(ctx, link.NewClient(conn), server, m.Options, *m.Mirror, progress)
}

// checkNoMirror returns errMirrored if the account is a mirror of src. An import knows nothing of what a mirror has
// brought, and gives folders other names.
func (m *MailImport) checkNoMirror(ctx context.Context, dir datadir.Dir, src migrate.Source) error {
	server, is := src.(*migrate.IMAP)
	if !is || m.To.Server != "" || m.Into != "" {
		return nil
	}

	user, err := m.To.mirroredUser(ctx, dir)
	if err != nil {
		return fmt.Errorf("find out whether %s is a mirror: %w", m.To.Address, err)
	}
	if user != "" && user == masteruser.Owner(server.User) {
		return errMirrored
	}
	return nil
}

// journalFile returns the path of the file that records the import's progress. For a local account it does not
// depend on the address, which can change. A journal that an earlier release named by the address gets both names.
func (m *MailImport) journalFile(ctx context.Context, dir datadir.Dir, src migrate.Source) (string, error) {
	pathFor := func(account string) string {
		sum := sha256.Sum256([]byte(src.String() + "\n" + m.To.Server + "\n" + account + "\n" + m.Into))
		return filepath.Join(dir.Imports(), hex.EncodeToString(sum[:8])+".journal")
	}
	byAddress := pathFor(m.To.Address)
	if m.Journal != "" || m.To.Server != "" {
		return cmp.Or(m.Journal, byAddress), nil
	}

	var id int64
	err := control.NewClient(dir).Ask(ctx, "account.id", control.Named{Name: m.To.Address}, &id)
	if err != nil && storage.KindOf(err) == storage.KindNotFound { // Open explains it
		return byAddress, nil
	}
	if err != nil {
		return "", err
	}

	byID := pathFor(fmt.Sprint(id))
	if err := os.Link(byAddress, byID); err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrExist) {
		return byAddress, nil // the file system has no links
	}
	return byID, nil
}

// Account is the destination of an import or the source of an export.
type Account struct {
	Address string
	Server  string // "imaps://host:port"; empty: the node of the data directory
	Secret  string
}

func (a Account) dialMirror(ctx context.Context, dir datadir.Dir) (net.Conn, error) {
	return control.NewClient(dir).Upgrade(ctx, link.Path+"?account="+url.QueryEscape(a.Address), link.Protocol)
}

// mirroredUser returns the user whose mailbox the account mirrors, or "".
func (a Account) mirroredUser(ctx context.Context, dir datadir.Dir) (string, error) {
	conn, err := a.dialMirror(ctx, dir)
	switch kind := storage.KindOf(err); {
	case kind == storage.KindNotFound, kind == storage.KindInvalid: // no such mail account
		return "", nil
	case err != nil:
		return "", err
	}
	defer conn.Close()

	state, err := link.NewClient(conn).State(ctx)
	return state.User, err
}

// Open opens an IMAP session as the account.
func (a Account) Open(ctx context.Context, dir datadir.Dir) (*migrate.Session, error) {
	if a.Server == "" {
		conn, err := control.NewClient(dir).Upgrade(ctx,
			control.PathMailboxes+"?account="+url.QueryEscape(a.Address), control.UpgradeIMAP)
		if err != nil {
			return nil, err
		}
		return migrate.NewSession(conn)
	}
	server, err := migrate.ParseServer(a.Server)
	if err != nil {
		return nil, config.Usagef("%w", err)
	}
	return server.LogIn(ctx, a.Address, a.Secret)
}
