package archive

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"

	"trivet/hosting/htaccess"
)

// rootMark is a hidden entry that marks the archive as having no wrapping folder.
const rootMark = ".root"

// Omitted reports whether a file or folder is left out of an upload. An .htaccess is hidden too, but the server must
// see what it closes.
func Omitted(name string, folder bool) bool {
	if dir, base := path.Split(name); base == htaccess.Name && !folder {
		return Hidden(dir)
	}
	return Hidden(name)
}

// Pack writes the files of a folder as an uncompressed ZIP, without the omitted ones.
func Pack(w io.Writer, folder fs.FS) error {
	names, err := List(folder, Omitted)
	if err != nil {
		return err
	}
	files := map[string]string{}
	for _, name := range names {
		files[name] = name
	}
	return PackFiles(w, folder, files, nil)
}

// List returns the files of a folder, without the files and folders that skip selects.
func List(folder fs.FS, skip func(name string, folder bool) bool) (names []string, err error) {
	entries := 0
	err = fs.WalkDir(folder, ".", func(name string, entry fs.DirEntry, err error) error {
		switch entries++; {
		case err != nil || name == ".":
			return err
		case entries > 3*MaxFiles:
			return fmt.Errorf("%q is beyond the limit of %d files", name, MaxFiles)
		case skip(name, entry.IsDir()):
			if entry.IsDir() {
				return fs.SkipDir
			}
		case entry.Type().IsRegular():
			names = append(names, name)
		case !entry.IsDir():
			return fmt.Errorf("%q %w", name, errNotRegular)
		}
		return nil
	})
	return names, err
}

// PackFiles writes an uncompressed ZIP. files maps the names of entries to paths in the folder,
// and added maps those of further entries to their contents.
func PackFiles(w io.Writer, folder fs.FS, files map[string]string, added map[string][]byte) error {
	z := zip.NewWriter(w)
	if _, err := z.CreateHeader(&zip.FileHeader{Name: rootMark}); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(added)) {
		if err := addEntry(z, name, bytes.NewReader(added[name])); err != nil {
			return err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		file, err := folder.Open(files[name])
		if err == nil {
			err = addEntry(z, name, file)
			file.Close()
		}
		if err != nil {
			return err
		}
	}
	return z.Close()
}

func addEntry(z *zip.Writer, name string, content io.Reader) error {
	w, err := z.CreateHeader(&zip.FileHeader{Name: name})
	if err == nil {
		_, err = io.Copy(w, content)
	}
	return err
}
