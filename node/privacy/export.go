package privacy

import (
	"archive/zip"
	"context"
	"encoding/json"
	"io"
	"maps"
	"mime"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"trivet/internal/base/crypt"
	"trivet/internal/storage/reserve"
	"trivet/node/control"
	"trivet/node/journal"
	"trivet/node/transfer"
	"trivet/storage"
	"trivet/storage/sqlfile"
	"trivet/web"
)

// exportTime is how long a browser may take to download an export.
const exportTime = 6 * time.Hour

// Mount lets administrators download exports.
func (s *Service) Mount(shell *web.Shell) {
	shell.Mount("POST /admin/export", web.Access{Role: web.Administrator, Time: exportTime},
		func(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
			in := control.Named{Name: r.PostFormValue("address")}
			f, err := s.export(journal.WithActor(r.Context(), v.Account.Address), in)
			if err == nil {
				w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment",
					map[string]string{"filename": in.Name + ".zip"}))
				s.send(w, f)
			}
			return err
		})
}

// export returns a writer of a ZIP file with the records, files and databases of an account.
func (s *Service) export(ctx context.Context, in control.Named) (file, error) {
	account, err := s.Store.AccountByAddress(ctx, in.Name)
	if err != nil {
		return nil, err
	}
	s.journal.NoteChange(journal.Actor(ctx), "account.export", account.Address, nil)
	s.journal.Flush(ctx)
	data, err := s.Store.Erasures.AccountData(ctx, account.ID)
	return func(w io.Writer) error {
		e := exporter{s, zip.NewWriter(w)}
		for _, table := range slices.Sorted(maps.Keys(data.Tables)) {
			if err := e.addRows(table, data.Tables[table]); err != nil {
				return err
			}
		}
		for _, f := range data.Files {
			if err := e.addFile(ctx, f); err != nil {
				return err
			}
		}
		if err := e.addDatabases(ctx, account); err != nil {
			return err
		}
		return e.zip.Close()
	}, err
}

type exporter struct {
	*Service
	zip *zip.Writer
}

// pathEscaper keeps user-chosen names from escaping the directory into which the ZIP file is
// unpacked.
var pathEscaper = strings.NewReplacer("%", "%25", `\`, "%5C", "./", "%2E/")

func (e exporter) create(path string) (io.Writer, error) {
	return e.zip.CreateHeader(
		&zip.FileHeader{Name: pathEscaper.Replace(path), Method: zip.Deflate, Modified: e.Now()})
}

func (e exporter) addRows(table string, rows any) error {
	w, err := e.create("records/" + table + ".json")
	if err != nil {
		return err
	}
	encoder := json.NewEncoder(w)
	encoder.SetIndent("", " ")
	return encoder.Encode(rows)
}

func (e exporter) addFile(ctx context.Context, f storage.AccountFile) error {
	w, err := e.create(f.Path)
	if err != nil {
		return err
	}
	if f.Message == 0 {
		_, err = w.Write(f.Data)
		return err
	}
	body, err := e.Store.OpenBody(ctx, f.Message)
	if err != nil {
		return err
	}
	defer body.Close()
	return body.WriteRange(w, 0, body.Size())
}

func (e exporter) addDatabases(ctx context.Context, owner storage.Account) error {
	databases, err := e.Store.Databases(ctx, false)
	for _, d := range databases {
		owned := d.Owner == owner.Address
		for _, g := range d.Grants { // such as the databases of its sites
			owned = owned || g.Address == owner.Address && g.Privilege == "own"
		}
		if err == nil && owned {
			err = e.addDatabase(ctx, d.Name, d.Bytes)
		}
	}
	return err
}

func (e exporter) addDatabase(ctx context.Context, name string, size int64) error {
	disk := reserve.Disk{Dir: string(e.Dir), Bytes: int64(e.Settings.DiskReserve)}
	if err := disk.Check(disk.Dir, size); err != nil {
		return err
	}
	session, err := e.Store.OpenSQL(ctx, storage.SQLUser{Operator: true}, name,
		storage.ConsistencyLocal)
	if err != nil {
		return err
	}
	defer session.Close()
	dir, err := os.MkdirTemp(e.Dir.Path(transfer.Scratch), "export-*")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	var omitted []string
	to := sqlfile.File{Path: filepath.Join(dir, "database"), Format: "sqlite",
		Omit: func(problem string) { omitted = append(omitted, problem) }}
	if _, err := sqlfile.Export(ctx, sqlfile.Local(session), to, transfer.Silent{}); err != nil {
		return err
	}
	copied, err := crypt.Open(to.Path)
	if err != nil {
		return err
	}
	defer copied.Close()
	w, err := e.create("databases/" + name + ".sqlite")
	if err == nil {
		_, err = io.Copy(w, copied)
	}
	if err == nil && len(omitted) > 0 {
		err = e.addFile(ctx, storage.AccountFile{Path: "databases/" + name + ".omitted.txt",
			Data: []byte(strings.Join(omitted, "\n") + "\n")})
	}
	return err
}
