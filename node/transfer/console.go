package transfer

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/internal/storage/importtrial"
	"trivet/node/replica"
	"trivet/storage"
	"trivet/storage/sqlfile"
	"trivet/web/sql"
)

// ConsoleFiles copies databases of this node into files and back, for the SQL console.
type ConsoleFiles struct {
	replica *replica.Replica
	folder  string // emptied when the node starts
}

// Scratch is the subdirectory of the data directory for temporary import and export files.
const Scratch = "local/transfer"

// maxScratch limits the temporary database built from an imported dump or CSV file, in bytes. A
// small dump can produce a large database.
const maxScratch = 4 * sql.MaxImport

// NewConsoleFiles removes what earlier transfers left behind.
func NewConsoleFiles(r *replica.Replica) (ConsoleFiles, error) {
	f := ConsoleFiles{r, r.Dir.Path(Scratch)}
	return f, errors.Join(os.RemoveAll(f.folder), os.MkdirAll(f.folder, 0o700))
}

// Folder implements [sql.Files].
func (f ConsoleFiles) Folder(room int64) (string, error) {
	if f.replica.Store.SQLEngine().Disk.Available() < room {
		return "", &storage.Error{
			Op:   "copy the database",
			Kind: storage.KindDiskFull,
			Hint: replica.HintDiskFull,
		}
	}
	return os.MkdirTemp(f.folder, "")
}

// availableBytes returns the free disk space above the reserve.
func availableBytes(r *replica.Replica) int64 {
	free, known := r.Disk.Free(time.Now())
	if !known {
		return maxScratch
	}
	return int64(free) - int64(r.Settings.DiskReserve)
}

// Import implements [sql.Files].
func (f ConsoleFiles) Import(
	ctx context.Context, session storage.SQLSession, from sql.File,
) (sql.Copied, error) {
	file := f.imported(from)
	if script, err := sqlfile.IsScript(ctx, sqlfile.Local(session), file); err != nil {
		return sql.Copied{}, err
	} else if script {
		return runConsoleScript(ctx, session, file, from.Parts)
	}
	in, err := sqlfile.Open(ctx, file)
	if err != nil {
		return sql.Copied{}, wrongFile(ctx, err)
	}
	defer in.Close()
	if most := f.replica.Settings.SQLLimits().EffectBytes; most > 0 && !from.Parts {
		if err := in.CheckSize(most); err != nil {
			return sql.Copied{}, err
		}
	}
	err = in.Run(ctx, sqlfile.Local(session), from.Parts, Silent{})
	imported, already, _ := in.Balance()
	return sql.Copied{Tables: in.Size().Tables, Rows: imported + already, Already: already}, err
}

// Try reports what the import of a table's file would do, for the console's preview.
func (f ConsoleFiles) Try(ctx context.Context, session storage.SQLSession, from sql.File) (*importtrial.Report, error) {
	report, err := sqlfile.Try(ctx, sqlfile.Local(session), f.imported(from), from.Parts)
	if err != nil {
		return nil, wrongFile(ctx, err)
	}
	return report, nil
}

func (f ConsoleFiles) imported(from sql.File) sqlfile.File {
	return sqlfile.File{
		Path:     from.Path,
		Format:   from.Format,
		Charset:  from.Charset,
		Table:    from.Table,
		Layout:   from.Layout,
		Replace:  from.Replace,
		Existing: from.Existing,
		Scratch:  filepath.Dir(from.Path),
		Most:     max(min(maxScratch, f.replica.Store.SQLEngine().Disk.Available()/2), 1),
	}
}

func runConsoleScript(
	ctx context.Context, session storage.SQLSession, file sqlfile.File, parts bool,
) (sql.Copied, error) {
	if parts {
		return sql.Copied{}, errScriptInParts
	}
	done, err := sqlfile.RunScript(ctx, sqlfile.Local(session), file)
	if cause, ok := errors.AsType[*storage.SQLError](err); ok { // its message must name the line
		err = &storage.SQLError{State: cause.State, Message: err.Error(), Hint: cause.Hint}
	}
	return sql.Copied{Tables: done.Tables, Rows: done.Rows}, err
}

// wrongFile converts an error from reading an imported file into an error for the user.
func wrongFile(ctx context.Context, err error) error {
	var ours *fs.PathError
	switch {
	case ctx.Err() != nil:
		return &storage.SQLError{State: "57014", Message: "it took too long", Err: err}
	case errors.As(err, &ours):
		return err
	case sqlite.ErrCode(err).ToPrimary() == sqlite.ResultFull:
		return &storage.SQLError{
			State:   "53100",
			Message: "there is no room for what is in the file",
			Err:     err,
		}
	}
	return &storage.Error{Op: "read the file", Kind: storage.KindInvalid, Err: err}
}

// Export implements [sql.Files].
func (f ConsoleFiles) Export(ctx context.Context, session storage.SQLSession, to sql.File) error {
	file := sqlfile.File{
		Path: to.Path, Format: to.Format, Table: to.Table, Spreadsheet: to.Spreadsheet, Lossless: to.Lossless, Zone: to.Zone,
	}
	_, err := sqlfile.Export(ctx, sqlfile.Local(session), file, Silent{})
	return err
}
